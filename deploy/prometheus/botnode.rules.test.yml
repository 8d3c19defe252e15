# promtool test rules botnode.rules.test.yml
rule_files: [botnode.rules.yml]
evaluation_interval: 15s
tests:
  - name: a node dies, then a second one
    interval: 15s
    input_series:
      - {series: 'botnode_stale{job="botnode",instance="a"}', values: '0x20 1x40'}
      - {series: 'botnode_stale{job="botnode",instance="b"}', values: '0x20 stale'}
      - {series: 'botnode_node_up{job="botnode",instance="a",node="a"}', values: '1x60'}
      - {series: 'botnode_node_up{job="botnode",instance="a",node="b"}', values: '1x20 0x40'}
      - {series: 'botnode_node_up{job="botnode",instance="a",node="c"}', values: '1x4 0x56'}
      - {series: 'botnode_node_up{job="botnode",instance="b",node="c"}', values: '1x4 0x16 stale'}
    alert_rule_test:
      - {eval_time: 1m, alertname: BotnodeNodeDown}
      - eval_time: 4m
        alertname: BotnodeNodeDown
        exp_alerts:
          - exp_labels: {severity: warn, job: botnode, node: c}
            exp_annotations:
              summary: Node c is down. A three-node cluster stops if a second node fails
              action: Restart the node. To replace it instead, first run `botnode node remove c`
      - {eval_time: 4m, alertname: BotnodeNoLeader}
      - eval_time: 8m
        alertname: BotnodeNoLeader
        exp_alerts:
          - exp_labels: {severity: page}
            exp_annotations:
              summary: No node reports contact with a leader, so the bot is down
              action: Start the missing nodes. If a majority is lost for good, see docs/recovery.md

  - name: only a node with another cluster id counts as a second cluster
    interval: 15s
    input_series:
      - {series: 'botnode_info{job="botnode",instance="a",cluster="x"}', values: '1x40'}
      - {series: 'botnode_info{job="botnode",instance="b",cluster=""}', values: '1x20 stale'}
      - {series: 'botnode_info{job="botnode",instance="b",cluster="y"}', values: '_x20 1x20'}
      - {series: 'botnode_info{job="another",instance="c",cluster="z"}', values: '1x40'}
    alert_rule_test:
      - {eval_time: 4m, alertname: BotnodeTwoClusters}
      - eval_time: 8m
        alertname: BotnodeTwoClusters
        exp_alerts:
          - exp_labels: {severity: page, job: botnode}
            exp_annotations:
              summary: The nodes belong to 2 clusters, so the bot may answer everything twice
              action: "Run `botnode status` on each node. Restart the newer cluster's nodes with empty data directories, and join them to the older cluster"

  - name: a node that is cut off shows old problems
    interval: 15s
    input_series:
      - {series: 'botnode_stale{job="botnode",instance="a"}', values: '0x40'}
      - {series: 'botnode_stale{job="botnode",instance="b"}', values: '1x40'}
      - {series: 'botnode_problem{job="botnode",instance="a",code="shards_not_ready"}', values: '_x20 1x20'}
      - {series: 'botnode_problem{job="botnode",instance="b",code="shards_not_ready"}', values: '1x40'}
      - {series: 'botnode_problem{job="botnode",instance="a",code="few_voters"}', values: '1x40'}
      - {series: 'botnode_problem{job="botnode",instance="a",code="disk_low"}', values: '1x40'}
    alert_rule_test:
      - {eval_time: 4m, alertname: BotnodeNotConnected}
      - eval_time: 8m
        alertname: BotnodeNotConnected
        exp_alerts:
          - exp_labels: {severity: page, job: botnode, code: shards_not_ready}
            exp_annotations:
              summary: "The bot is not reading events from Discord: shards_not_ready"
              action: "Run `botnode status` to see the cause and the fix"
      - eval_time: 8m
        alertname: BotnodeProblem
        exp_alerts:
          - exp_labels: {severity: warn, job: botnode, code: disk_low}
            exp_annotations:
              summary: "`botnode status` shows the problem disk_low"
              action: Look up the problem's code in docs/errors.md

  - name: one handler of two fails
    interval: 15s
    input_series:
      - {series: 'botnode_handler_seconds_count{job="botnode",instance="a",bot="default",handler="ping",result="ok"}', values: '0+100x60'}
      - {series: 'botnode_handler_seconds_count{job="botnode",instance="a",bot="default",handler="ping",result="failed"}', values: '0+5x60'}
      - {series: 'botnode_handler_seconds_count{job="botnode",instance="a",bot="default",handler="ban",result="ok"}', values: '0+10x60'}
      - {series: 'botnode_handler_seconds_count{job="botnode",instance="b",bot="default",handler="ban",result="panicked"}', values: '0+5x60'}
    alert_rule_test:
      - eval_time: 12m
        alertname: BotnodeHandlersFail
        exp_alerts:
          - exp_labels: {severity: warn, job: botnode, bot: default, handler: ban}
            exp_annotations:
              summary: More than 10% of the runs of handler ban fail
              action: "Search the nodes' logs for `handler_failed` to see the error"

  - name: a worker crashes once, then again and again
    interval: 15s
    input_series:
      - {series: 'botnode_stale{job="botnode",instance="a"}', values: '0x60'}
      - {series: 'botnode_worker_up{job="botnode",instance="a",bot="default"}', values: '1x8 0 1x14 0 0 0 1 0 0 0 1 0 0 0 1 0x24'}
      - {series: 'botnode_worker_crashes_total{job="botnode",instance="a",bot="default"}', values: '0x8 1x15 2+1x35'}
      - {series: 'botnode_problem{job="botnode",instance="a",code="worker_down"}', values: '_x25 1x35'}
      - {series: 'botnode_problem{job="botnode",instance="a",code="worker_lags"}', values: '_x25 1x35'}
    alert_rule_test:
      - {eval_time: 4m, alertname: BotnodeWorkerDown}
      - {eval_time: 4m, alertname: BotnodeWorkerCrashes}
      - eval_time: 9m
        alertname: BotnodeWorkerDown
        exp_alerts:
          - exp_labels: {severity: page, job: botnode, bot: default}
            exp_annotations:
              summary: Bot default has no active worker, so its events are not being handled
              action: "`botnode status` shows why the last worker process exited. `botnode logs` shows the worker's output"
      - eval_time: 9m
        alertname: BotnodeWorkerCrashes
        exp_alerts:
          - exp_labels: {severity: warn, job: botnode, bot: default}
            exp_annotations:
              summary: The worker of bot default keeps crashing
              action: "`botnode worker status` shows why the last worker process exited"
      - eval_time: 13m
        alertname: BotnodeProblem
        exp_alerts:
          - exp_labels: {severity: warn, job: botnode, code: worker_lags}
            exp_annotations:
              summary: "`botnode status` shows the problem worker_lags"
              action: Look up the problem's code in docs/errors.md

  - name: files aren't replicated for a while, and a node that is cut off doesn't learn of the end
    interval: 15s
    input_series:
      - {series: 'botnode_stale{job="botnode",instance="a"}', values: '0x60'}
      - {series: 'botnode_stale{job="botnode",instance="b"}', values: '0x20 1x39'}
      - {series: 'botnode_worker_files_unreplicated{job="botnode",instance="a",bot="default"}', values: '0x8 1x30 0x20'}
      - {series: 'botnode_worker_files_unreplicated{job="botnode",instance="b",bot="default"}', values: '0x8 1x51'}
      - {series: 'botnode_problem{job="botnode",instance="a",code="files_unreplicated"}', values: '_x9 1x30'}
    alert_rule_test:
      - eval_time: 4m
        alertname: BotnodeFilesUnreplicated
        exp_alerts:
          - exp_labels: {severity: page, job: botnode, bot: default}
            exp_annotations:
              summary: The newest files of bot default are on one machine only, and no other node can take over
              action: "Run `botnode status` to see the cause and the fix"
      - {eval_time: 9m, alertname: BotnodeProblem}
      - {eval_time: 12m, alertname: BotnodeFilesUnreplicated}
