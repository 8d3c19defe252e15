# Alerts for Prometheus. They expect a cluster's nodes in a job named botnode:
#
#     scrape_configs:
#       - job_name: botnode
#         static_configs: [{targets: ["10.0.0.1:9101", "10.0.0.2:9101", "10.0.0.3:9101"]}]
#
# Every node reports the same cluster-wide metrics, so aggregate them with max(), never sum(). A node without contact
# with a leader reports outdated values; `botnode_stale == 0` filters those out.
groups:
  - name: botnode
    rules:
      - alert: BotnodeNoLeader
        expr: absent(botnode_stale{job="botnode"} == 0)
        for: 30s
        labels: {severity: page}
        annotations:
          summary: No node reports contact with a leader, so the bot is down
          action: Start the missing nodes. If a majority is lost for good, see docs/recovery.md
      - alert: BotnodeTwoClusters
        expr: count by (job) (count by (job, cluster) (botnode_info{job="botnode", cluster!=""})) > 1
        for: 1m
        labels: {severity: page}
        annotations:
          summary: The nodes belong to {{ $value }} clusters, so the bot may answer everything twice
          action: "Run `botnode status` on each node. Restart the newer cluster's nodes with empty data directories, and join them to the older cluster"
      - alert: BotnodeNotConnected
        expr: max by (job, code) (botnode_problem{job="botnode", code=~"shards_not_ready|bot_refused|backlog_full|no_room"} and on (instance) (botnode_stale == 0)) > 0
        for: 2m
        labels: {severity: page}
        annotations:
          summary: "The bot is not reading events from Discord: {{ $labels.code }}"
          action: "Run `botnode status` to see the cause and the fix"
      - alert: BotnodeWorkerDown
        # Uses an average, because a worker in a crash loop is briefly up between crashes.
        expr: max by (job, bot) (avg_over_time(botnode_worker_up{job="botnode"}[2m]) and on (instance) (botnode_stale == 0)) < 0.5
        for: 1m
        labels: {severity: page}
        annotations:
          summary: Bot {{ $labels.bot }} has no active worker, so its events are not being handled
          action: "`botnode status` shows why the last worker process exited. `botnode logs` shows the worker's output"
      - alert: BotnodeFilesUnreplicated
        expr: max by (job, bot) (botnode_worker_files_unreplicated{job="botnode"} and on (instance) (botnode_stale == 0)) == 1
        for: 1m
        labels: {severity: page}
        annotations:
          summary: The newest files of bot {{ $labels.bot }} are on one machine only, and no other node can take over
          action: "Run `botnode status` to see the cause and the fix"
      - alert: BotnodeNodeDown
        expr: max by (job, node) (botnode_node_up{job="botnode"} and on (instance) (botnode_stale == 0)) == 0
        for: 2m
        labels: {severity: warn}
        annotations:
          summary: Node {{ $labels.node }} is down. A three-node cluster stops if a second node fails
          action: Restart the node. To replace it instead, first run `botnode node remove {{ $labels.node }}`
      - alert: BotnodeWorkerCrashes
        expr: max by (job, bot) (increase(botnode_worker_crashes_total{job="botnode"}[15m])) >= 3
        labels: {severity: warn}
        annotations:
          summary: The worker of bot {{ $labels.bot }} keeps crashing
          action: "`botnode worker status` shows why the last worker process exited"
      - alert: BotnodeHandlersFail
        expr: |-
          sum by (job, bot, handler) (rate(botnode_handler_seconds_count{job="botnode", result=~"failed|panicked|timed_out"}[5m]))
            > 0.1 * sum by (job, bot, handler) (rate(botnode_handler_seconds_count{job="botnode"}[5m]))
        for: 5m
        labels: {severity: warn}
        annotations:
          summary: More than 10% of the runs of handler {{ $labels.handler }} fail
          action: "Search the nodes' logs for `handler_failed` to see the error"
      - alert: BotnodeInvalidRequests
        expr: max by (job, bot) (botnode_rest_invalid_requests{job="botnode"}) > 1000
        labels: {severity: warn}
        annotations:
          summary: Discord has refused {{ $value }} requests in ten minutes. At 9,000, the bot only answers interactions, to avoid a ban
          action: Search the logs for `handler_refused` and `handler_failed` to find the handlers whose requests lack permissions
      - alert: BotnodeEventsLost
        expr: max by (job, bot) (increase(botnode_session_gaps_total{job="botnode"}[10m])) > 0
        labels: {severity: warn}
        annotations:
          summary: Bot {{ $labels.bot }} may have lost events. A Discord session was not resumed, or events waited too long for a worker
          action: "Search the logs for `session_lost` to see the reason. `botnode worker status` counts a worker's lost events"
      - alert: BotnodeCertificateEnds
        expr: min by (job, instance, listener) (botnode_certificate_expiry_timestamp_seconds{job="botnode"}) - time() < 7 * 86400
        for: 1h
        labels: {severity: warn}
        annotations:
          summary: The certificate of {{ $labels.instance }} ({{ $labels.listener }}) expires in {{ $value | humanizeDuration }}
          action: If you supplied the certificate, replace its file; the node reloads it. Certificates issued by the cluster renew automatically while a majority of nodes is up
      - alert: BotnodeBackupsNotCopied
        expr: |-
          sum by (job) (increase(botnode_backup_copies_total{job="botnode", result="failed"}[3h])) > 0
            unless sum by (job) (increase(botnode_backup_copies_total{job="botnode", result="ok"}[3h])) > 0
        for: 15m
        labels: {severity: warn}
        annotations:
          summary: Backup uploads to S3 (--backup-s3) are failing
          action: "Search the leader's log for `backup_copy_failed` to see the reason"
      - alert: BotnodeProblem
        # Excludes problems that have their own alert above, resolve by themselves, or result from an operator's choice.
        expr: |-
          max by (job, code) (botnode_problem{job="botnode", code!~"shards_not_ready|bot_refused|backlog_full|no_room|node_down|no_leader|stale|catching_up|joining|not_in_cluster|few_voters|node_draining|insecure|shards_disconnected|sessions_outdated|backup_not_copied|worker_down|worker_crashing|worker_not_deployed|files_unreplicated|requests_rate_limited"}) > 0
        for: 5m
        labels: {severity: warn}
        annotations:
          summary: "`botnode status` shows the problem {{ $labels.code }}"
          action: Look up the problem's code in docs/errors.md
