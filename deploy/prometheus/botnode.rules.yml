# Alerts for Prometheus. They want the nodes of a cluster in a job that is called botnode:
#
#     scrape_configs:
#       - job_name: botnode
#         params: {deprecated: ["false"]}
#         static_configs: [{targets: ["10.0.0.1:9101", "10.0.0.2:9101", "10.0.0.3:9101"]}]
#
# What the cluster knows together is the same on every node: max() of it, never sum(). A node that no leader answers shows
# what it knew last, so it isn't asked.
groups:
  - name: botnode
    rules:
      - alert: BotnodeNoLeader
        expr: absent(botnode_stale{job="botnode"} == 0)
        for: 30s
        labels: {severity: page}
        annotations:
          summary: No node has a leader, so the bot does nothing
          action: Start the missing nodes. If a majority is lost for good, see docs/recovery.md
      - alert: BotnodeTwoClusters
        expr: count by (job) (count by (job, cluster) (botnode_info{job="botnode", cluster!=""})) > 1
        for: 1m
        labels: {severity: page}
        annotations:
          summary: The nodes belong to {{ $value }} clusters, so the bot may answer everything twice
          action: "`botnode status` at each node; join those of the younger cluster to the older one, with empty data directories"
      - alert: BotnodeNotConnected
        expr: max by (job, code) (botnode_problem{job="botnode", code=~"shards_not_ready|bot_refused|backlog_full|no_room"} and on (instance) (botnode_stale == 0)) > 0
        for: 2m
        labels: {severity: page}
        annotations:
          summary: "Events of the bot are not read from Discord: {{ $labels.code }}"
          action: "`botnode status` has the command to run"
      - alert: BotnodeWorkerDown
        # An average, since a worker that crashes again and again is up now and then.
        expr: max by (job, bot) (avg_over_time(botnode_worker_up{job="botnode"}[2m]) and on (instance) (botnode_stale == 0)) < 0.5
        for: 1m
        labels: {severity: page}
        annotations:
          summary: Bot {{ $labels.bot }} has no active worker, so its events wait
          action: "`botnode status` says how the last copy has ended; the program's output is in its node's"
      - alert: BotnodeNodeDown
        expr: max by (job, node) (botnode_node_up{job="botnode"} and on (instance) (botnode_stale == 0)) == 0
        for: 2m
        labels: {severity: warn}
        annotations:
          summary: Node {{ $labels.node }} is down. Of three nodes one may be, not two
          action: Start it again, or replace it after `botnode node remove {{ $labels.node }}`
      - alert: BotnodeWorkerCrashes
        expr: max by (job, bot) (increase(botnode_worker_crashes_total{job="botnode"}[15m])) >= 3
        labels: {severity: warn}
        annotations:
          summary: The worker of bot {{ $labels.bot }} crashes again and again
          action: "`botnode worker status` says how the last copy has ended"
      - alert: BotnodeHandlersFail
        expr: |-
          sum by (job, bot, handler) (rate(botnode_handler_seconds_count{job="botnode", result=~"failed|panicked|timed_out"}[5m]))
            > 0.1 * sum by (job, bot, handler) (rate(botnode_handler_seconds_count{job="botnode"}[5m]))
        for: 5m
        labels: {severity: warn}
        annotations:
          summary: More than a tenth of the turns of handler {{ $labels.handler }} fail
          action: "`handler_failed` in the nodes' logs has the error"
      - alert: BotnodeInvalidRequests
        expr: max by (job, bot) (botnode_rest_invalid_requests{job="botnode"}) > 1000
        labels: {severity: warn}
        annotations:
          summary: Discord has refused {{ $value }} requests in ten minutes. From 9,000 on nothing is sent
          action: Look for handlers that write where the bot may not, by `handler_failed` in the logs
      - alert: BotnodeEventsLost
        expr: max by (job, bot) (increase(botnode_session_gaps_total{job="botnode"}[10m])) > 0
        labels: {severity: warn}
        annotations:
          summary: Bot {{ $labels.bot }} may have lost events. A session was not resumed, or they waited too long for a worker
          action: "`session_lost` in the logs has the reason; `botnode worker status` counts a worker's lost events"
      - alert: BotnodeCertificateEnds
        expr: min by (job, instance, listener) (botnode_certificate_expiry_timestamp_seconds{job="botnode"}) - time() < 7 * 86400
        for: 1h
        labels: {severity: warn}
        annotations:
          summary: The certificate of {{ $labels.instance }} ({{ $labels.listener }}) ends in {{ $value | humanizeDuration }}
          action: Renew the file; nodes read it again by themselves. One of the cluster's own is renewed while a majority is there
      - alert: BotnodeBackupsNotCopied
        expr: |-
          sum by (job) (increase(botnode_backup_copies_total{job="botnode", result="failed"}[3h])) > 0
            unless sum by (job) (increase(botnode_backup_copies_total{job="botnode", result="ok"}[3h])) > 0
        for: 15m
        labels: {severity: warn}
        annotations:
          summary: Backups don't reach the storage of --backup-s3
          action: "`backup_copy_failed` in the leader's log has the reason"
      - alert: BotnodeProblem
        # Left out is what has an alert above, what ends by itself, and what somebody has chosen.
        expr: |-
          max by (job, code) (botnode_problem{job="botnode", code!~"shards_not_ready|bot_refused|backlog_full|no_room|node_down|no_leader|stale|catching_up|joining|not_in_cluster|few_voters|node_draining|insecure|shards_disconnected|sessions_outdated|backup_not_copied|worker_down|worker_crashing"}) > 0
        for: 5m
        labels: {severity: warn}
        annotations:
          summary: "`botnode status` shows the problem {{ $labels.code }}"
          action: docs/errors.md says what to do
