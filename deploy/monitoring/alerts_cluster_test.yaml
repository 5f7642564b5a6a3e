# Several nodes and deployments. Run with: promtool test rules alerts_cluster_test.yaml
# count_over_time(ALERTS[...]) is the number of minutes in which an alert has fired.
rule_files: [alerts.yaml]
tests:
  - name: the alerts for a stop have all target labels except instance and pod
    interval: 1m
    input_series:
      - { series: 'up{job="binlogmq",team="exited",instance="a",pod="a"}', values: 1x4 0x30 }
      - { series: 'up{job="binlogmq",team="exited",instance="b",pod="b"}', values: 1x6 0x30 }
      - { series: 'up{job="binlogmq",team="alone",instance="a",pod="a"}', values: 1x4 0x30 }
      - { series: 'up{job="binlogmq",team="half",instance="a",pod="a"}', values: 1x4 0x30 }
      - { series: 'up{job="binlogmq",team="half",instance="b",pod="b"}', values: 1x30 }
      - { series: 'binlogmq_destination_up{job="binlogmq",team="data",instance="a",pod="a",destination="stopped"}', values: 0x30 }
      - { series: 'binlogmq_destination_up{job="binlogmq",team="data",instance="b",pod="b",destination="stopped"}', values: 0x30 }
      - { series: 'binlogmq_sink_up{job="binlogmq",team="data",instance="a",pod="a",destination="moved",sink="k",kind="kafka"}', values: 0x7 stale }
      - { series: 'binlogmq_sink_up{job="binlogmq",team="data",instance="b",pod="b",destination="moved",sink="k",kind="kafka"}', values: _x8 0x30 }
      - { series: 'binlogmq_lease_owner{job="binlogmq",team="data",instance="a",pod="a",destination="unowned"}', values: 0x30 }
      - { series: 'binlogmq_lease_owner{job="binlogmq",team="data",instance="b",pod="b",destination="unowned"}', values: 0x30 }
    promql_expr_test:
      - expr: sum without (alertstate, severity) (count_over_time(ALERTS{alertstate="firing"}[1h]))
        eval_time: 20m
        exp_samples:
          - { labels: '{alertname="BinlogmqDown",job="binlogmq",team="exited"}', value: 11 }
          - { labels: '{alertname="BinlogmqDown",job="binlogmq",team="alone",instance="a",pod="a"}', value: 11 }
          - { labels: '{alertname="BinlogmqDown",job="binlogmq",team="half",instance="a",pod="a"}', value: 11 }
          - { labels: '{alertname="BinlogmqDestinationFailing",job="binlogmq",team="data",destination="stopped"}', value: 16 }
          - { labels: '{alertname="BinlogmqSinkFailing",job="binlogmq",team="data",destination="moved",sink="k",kind="kafka"}', value: 16 }
          - { labels: '{alertname="BinlogmqDestinationWithoutOwner",job="binlogmq",team="data",destination="unowned"}', value: 16 }

  - name: a stop silences nothing in another deployment, even at the same address
    interval: 1m
    input_series:
      - { series: 'up{job="binlogmq",instance="a"}', values: 1x30 }
      - { series: 'binlogmq_destination_up{job="binlogmq",instance="a",destination="shop"}', values: 0x30 }
      - { series: 'binlogmq_lease_owner{job="binlogmq",instance="a",destination="shop"}', values: 0x30 }
      - { series: 'binlogmq_sink_up{job="binlogmq",instance="a",destination="shop",sink="k",kind="kafka"}', values: 0x30 }
      - { series: 'binlogmq_binlog_retention_seconds{job="binlogmq",instance="a",destination="shop"}', values: 3600x30 }
      - { series: 'binlogmq_sink_up{job="binlogmq",namespace="sink",instance="a",destination="shop",sink="k",kind="kafka"}', values: 0x30 }
      - { series: 'binlogmq_lease_owner{job="binlogmq",namespace="sink",instance="a",destination="shop"}', values: 1x30 }
      - { series: 'binlogmq_sink_up{job="binlogmq",env="sink",instance="a",destination="shop",sink="k",kind="kafka"}', values: 0x30 }
      - { series: 'binlogmq_lease_owner{job="binlogmq",namespace="unowned",instance="a",destination="shop"}', values: 0x30 }
      - { series: 'binlogmq_lease_owner{job="binlogmq",env="unowned",instance="a",destination="shop"}', values: 0x30 }
      - { series: 'binlogmq_lag_seconds{job="binlogmq",env="lagging",instance="a",destination="shop"}', values: 900x30 }
      - { series: 'binlogmq_binlog_retention_seconds{job="binlogmq",env="lagging",instance="a",destination="shop"}', values: 3600x30 }
      - { series: 'binlogmq_binlog_retention_seconds{job="binlogmq",env="current",instance="a",destination="shop"}', values: 3600x30 }
    promql_expr_test:
      - expr: sum by (alertname, severity, namespace, env) (count_over_time(ALERTS{alertstate="firing"}[1h]))
        eval_time: 20m
        exp_samples:
          - { labels: '{alertname="BinlogmqDestinationFailing",severity="critical"}', value: 16 }
          - { labels: '{alertname="BinlogmqSinkFailing",severity="critical",namespace="sink"}', value: 16 }
          - { labels: '{alertname="BinlogmqSinkFailing",severity="critical",env="sink"}', value: 16 }
          - { labels: '{alertname="BinlogmqDestinationWithoutOwner",severity="critical",namespace="unowned"}', value: 16 }
          - { labels: '{alertname="BinlogmqDestinationWithoutOwner",severity="critical",env="unowned"}', value: 16 }
          - { labels: '{alertname="BinlogmqBinlogExpiring",severity="critical",env="lagging"}', value: 16 }

  - name: skipped changes and column rules are counted for each deployment
    interval: 1m
    input_series:
      - { series: 'up{job="binlogmq",instance="a"}', values: 1x60 }
      - { series: 'binlogmq_source_unread_rows_total{job="binlogmq",env="test",instance="a",destination="shop"}', values: 7x40 0x20 }
      - { series: 'binlogmq_source_unread_rows_total{job="binlogmq",env="prod",instance="a",destination="shop"}', values: 0x40 7x20 }
      - { series: 'binlogmq_column_rule_warnings{job="binlogmq",env="prod",instance="a",pod="a",destination="shop",reason="unmatched"}', values: 1x60 }
      - { series: 'binlogmq_column_rule_warnings{job="binlogmq",env="prod",instance="b",pod="b",destination="shop",reason="unprotected"}', values: 1x60 }
    promql_expr_test:
      - expr: sum without (alertstate, severity) (ALERTS{alertstate="firing"})
        eval_time: 45m
        exp_samples:
          - { labels: '{alertname="BinlogmqChangesSkipped",job="binlogmq",env="prod",instance="a",destination="shop"}', value: 1 }
          - { labels: '{alertname="BinlogmqColumnsUnprotected",job="binlogmq",env="prod",destination="shop"}', value: 1 }

  - name: a standby with a label of its own is quiet
    interval: 1m
    input_series:
      - { series: 'up{job="binlogmq",zone="1",instance="a"}', values: 1x30 }
      - { series: 'binlogmq_lease_owner{job="binlogmq",zone="1",instance="a",destination="shop"}', values: 1x30 }
      - { series: 'binlogmq_lease_owner{job="binlogmq",zone="2",instance="b",destination="shop"}', values: 0x30 }
    promql_expr_test:
      - { expr: ALERTS, eval_time: 20m, exp_samples: [] }

  - name: a dead node keeps its alert while another restarts
    interval: 1m
    input_series:
      - { series: 'up{job="binlogmq",other="often",instance="a"}', values: 0x30 }
      - { series: 'up{job="binlogmq",other="often",instance="b"}', values: 1 0x2 1 0x2 1 0x2 1 0x2 1 0x2 1 0x2 1 0x2 1 0x2 }
      - { series: 'up{job="binlogmq",other="slowly",instance="a"}', values: 0x30 }
      - { series: 'up{job="binlogmq",other="slowly",instance="b"}', values: 0x2 1 0x6 1 0x6 1 0x6 1 0x6 }
      - { series: 'up{job="binlogmq",other="once",instance="a"}', values: 0x30 }
      - { series: 'up{job="binlogmq",other="once",instance="b"}', values: 1x9 0x2 1x20 }
    promql_expr_test:
      - expr: sum by (other, instance) (count_over_time(ALERTS{alertstate="firing",instance!="b"}[1h]))
        eval_time: 30m
        exp_samples:
          - { labels: '{other="often",instance="a"}', value: 26 }
          - { labels: '{other="slowly",instance="a"}', value: 26 }
          - { labels: '{other="once",instance="a"}', value: 26 }

  - name: one alert fires without a pause when the last node dies, and when it returns
    interval: 1m
    input_series:
      - { series: 'up{job="binlogmq",instance="a"}', values: 0x40 }
      - { series: 'up{job="binlogmq",instance="b"}', values: 1x9 0x19 1x10 }
    promql_expr_test:
      - expr: count_over_time((count(ALERTS{alertstate="firing"}) == 1)[1h:1m])
        eval_time: 40m
        exp_samples: [{ labels: '{}', value: 36 }]
      - expr: count by (instance) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples: [{ labels: '{}', value: 1 }]
      - expr: count by (instance) (ALERTS{alertstate="firing"})
        eval_time: 30m
        exp_samples: [{ labels: '{instance="a"}', value: 1 }]

  - name: pods that are replaced without ever answering page, but a short outage of all nodes does not
    interval: 1m
    input_series:
      - { series: 'up{job="binlogmq",env="replaced",instance="a"}', values: 0x3 stale }
      - { series: 'up{job="binlogmq",env="replaced",instance="b"}', values: 0x3 stale }
      - { series: 'up{job="binlogmq",env="replaced",instance="c"}', values: _x4 0x6 }
      - { series: 'up{job="binlogmq",env="replaced",instance="d"}', values: _x4 0x6 }
      - { series: 'up{job="binlogmq",env="short",instance="a"}', values: 0x4 1x5 }
      - { series: 'up{job="binlogmq",env="short",instance="b"}', values: 0x4 1x5 }
    promql_expr_test:
      - expr: sum by (env, instance) (count_over_time(ALERTS{alertstate="firing"}[1h]))
        eval_time: 10m
        exp_samples: [{ labels: '{env="replaced"}', value: 6 }]

  - name: no target pages only after five minutes
    interval: 1m
    promql_expr_test:
      - expr: sum by (alertname) (count_over_time(ALERTS{alertstate="firing"}[1h]))
        eval_time: 10m
        exp_samples: [{ labels: '{alertname="BinlogmqDown"}', value: 6 }]

  - name: a node that restarts, and fails whenever it runs, silences nothing
    interval: 1m
    input_series:
      - { series: 'up{job="binlogmq",instance="a"}', values: 1x30 }
      - { series: 'binlogmq_sink_up{job="binlogmq",instance="a",destination="sink",sink="k",kind="kafka"}', values: 0x30 }
      - { series: 'binlogmq_destination_up{job="binlogmq",instance="b",destination="sink"}', values: 0 stale _ 0 stale _ 0 stale _ 0x6 stale 0x6 }
      - { series: 'binlogmq_lease_owner{job="binlogmq",instance="a",destination="unowned"}', values: 0x30 }
      - { series: 'binlogmq_destination_up{job="binlogmq",instance="b",destination="unowned"}', values: 0 stale _ 0 stale _ 0 stale _ 0x6 stale 0x6 }
      - { series: 'binlogmq_destination_up{job="binlogmq",instance="a",destination="flapping"}', values: 0x4 1 0x4 1 0x4 1 0x4 1 }
      - { series: 'binlogmq_sink_up{job="binlogmq",instance="a",destination="flapping",sink="k",kind="kafka"}', values: 0x30 }
      - { series: 'binlogmq_destination_up{job="binlogmq",instance="a",destination="lagging"}', values: 0x4 1 0x4 1 0x4 1 0x4 1 }
      - { series: 'binlogmq_lag_seconds{job="binlogmq",instance="a",destination="lagging"}', values: 900x30 }
      - { series: 'binlogmq_binlog_retention_seconds{job="binlogmq",instance="a",destination="lagging"}', values: 3600x30 }
    promql_expr_test:
      - expr: >-
          sum by (alertname, destination)
          (count_over_time(ALERTS{alertstate="firing",severity="critical",alertname!="BinlogmqDestinationFailing"}[1h]))
        eval_time: 20m
        exp_samples:
          - { labels: '{alertname="BinlogmqSinkFailing",destination="sink"}', value: 16 }
          - { labels: '{alertname="BinlogmqDestinationWithoutOwner",destination="unowned"}', value: 16 }
          - { labels: '{alertname="BinlogmqSinkFailing",destination="flapping"}', value: 16 }
          - { labels: '{alertname="BinlogmqBinlogExpiring",destination="lagging"}', value: 16 }

  - name: a stop gives one alert even if its symptoms show a scrape earlier, and replaces an older one without a pause
    interval: 1m
    input_series:
      - { series: 'up{job="binlogmq",instance="a"}', values: 1x30 }
      - { series: 'binlogmq_sink_up{job="binlogmq",instance="a",destination="early",sink="k",kind="kafka"}', values: 1x4 0x30 }
      - { series: 'binlogmq_lease_owner{job="binlogmq",instance="a",destination="early"}', values: 1x4 0x30 }
      - { series: 'binlogmq_destination_up{job="binlogmq",instance="a",destination="early"}', values: 1x5 0x30 }
      - { series: 'binlogmq_sink_up{job="binlogmq",instance="a",destination="older",sink="k",kind="kafka"}', values: 0x30 }
      - { series: 'binlogmq_destination_up{job="binlogmq",instance="a",destination="older"}', values: 1x9 0x30 }
    promql_expr_test:
      - expr: sum by (alertname, destination) (count_over_time(ALERTS{alertstate="firing"}[1h]))
        eval_time: 20m
        exp_samples:
          - { labels: '{alertname="BinlogmqDestinationFailing",destination="early"}', value: 10 }
          - { labels: '{alertname="BinlogmqSinkFailing",destination="older"}', value: 10 }
          - { labels: '{alertname="BinlogmqDestinationFailing",destination="older"}', value: 6 }
