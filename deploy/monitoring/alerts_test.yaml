# Run with: promtool test rules alerts_test.yaml
rule_files: [alerts.yaml]
tests:
  - name: a takeover, a short outage and a short retention are quiet
    interval: 1m
    input_series:
      - { series: 'up{job="binlogmq",instance="a"}', values: 1x90 }
      - { series: 'binlogmq_lease_owner{job="binlogmq",instance="a",destination="shop"}', values: 1x5 0x85 }
      - { series: 'binlogmq_lease_owner{job="binlogmq",instance="b",destination="shop"}', values: 0x6 1x84 }
      - { series: 'binlogmq_sink_up{job="binlogmq",instance="a",destination="shop",sink="kafka",kind="kafka"}', values: 1x5 0x2 1x80 }
      - { series: 'binlogmq_lag_seconds{job="binlogmq",instance="a",destination="shop"}', values: 0x90 }
      - { series: 'binlogmq_binlog_retention_seconds{job="binlogmq",instance="a",destination="shop"}', values: 3600x90 }
      - { series: 'binlogmq_source_unread_rows_total{job="binlogmq",instance="a",destination="shop"}', values: 0x90 }
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 8m
        exp_samples: []
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 80m
        exp_samples: []

  - name: the process disappears
    interval: 1m
    input_series:
      - { series: 'up{job="binlogmq",instance="a"}', values: 1x5 0x10 stale }
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 14m
        exp_samples:
          - { labels: '{alertname="BinlogmqDown"}', value: 1 }
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 40m
        exp_samples:
          - { labels: '{alertname="BinlogmqDown"}', value: 1 }

  - name: lasting failures
    interval: 1m
    input_series:
      - { series: 'up{job="binlogmq",instance="a"}', values: 1x90 }
      - { series: 'binlogmq_destination_up{job="binlogmq",instance="a",destination="shop"}', values: 0x90 }
      - { series: 'binlogmq_lease_owner{job="binlogmq",instance="a",destination="shop"}', values: 0x90 }
      - { series: 'binlogmq_meta_connected{job="binlogmq",instance="a",destination="shop"}', values: 0x90 }
      - { series: 'binlogmq_snapshot_up{job="binlogmq",instance="a",destination="shop"}', values: 0x90 }
      - { series: 'binlogmq_lag_seconds{job="binlogmq",instance="a",destination="shop"}', values: 0+60x90 }
      - { series: 'binlogmq_sink_lag_seconds{job="binlogmq",instance="a",destination="shop",sink="kafka",kind="kafka"}', values: 0+60x90 }
      - { series: 'binlogmq_source_replica_delay_seconds{job="binlogmq",instance="a",destination="shop"}', values: 0+60x90 }
      - { series: 'binlogmq_sink_up{job="binlogmq",instance="a",destination="shop",sink="kafka",kind="kafka"}', values: 0x90 }
      - { series: 'binlogmq_sink_hanging_partitions{job="binlogmq",instance="a",destination="shop",sink="kafka"}', values: 1x90 }
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 1m
        exp_samples: []
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - { labels: '{alertname="BinlogmqDestinationFailing"}', value: 1 }
          - { labels: '{alertname="BinlogmqHangingTransaction"}', value: 1 }

  - name: each symptom fires while no failure explains it
    interval: 1m
    input_series:
      - { series: 'up{job="binlogmq",instance="a"}', values: 1x30 }
      - { series: 'binlogmq_meta_connected{job="binlogmq",instance="a",destination="shop"}', values: 0x30 }
      - { series: 'binlogmq_meta_connected{job="binlogmq",instance="b",destination="shop"}', values: 0x30 }
      - { series: 'binlogmq_snapshot_up{job="binlogmq",instance="a",destination="shop"}', values: 0x30 }
      - { series: 'binlogmq_source_replica_delay_seconds{job="binlogmq",instance="a",destination="shop"}', values: 900x30 }
      - { series: 'binlogmq_sink_lag_seconds{job="binlogmq",instance="a",destination="shop",sink="a",kind="kafka"}', values: 900x30 }
      - { series: 'binlogmq_sink_lag_seconds{job="binlogmq",instance="a",destination="shop",sink="b",kind="kafka"}', values: 900x30 }
      - { series: 'binlogmq_sink_up{job="binlogmq",instance="a",destination="mixed",sink="stopped",kind="kafka"}', values: 0x30 }
      - { series: 'binlogmq_sink_lag_seconds{job="binlogmq",instance="a",destination="mixed",sink="slow",kind="kafka"}', values: 900x30 }
    promql_expr_test:
      - expr: count by (alertname, destination) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - { labels: '{alertname="BinlogmqStateStoreUnreachable",destination="shop"}', value: 1 }
          - { labels: '{alertname="BinlogmqSnapshotFailing",destination="shop"}', value: 1 }
          - { labels: '{alertname="BinlogmqSourceLagging",destination="shop"}', value: 1 }
          - { labels: '{alertname="BinlogmqLagging",destination="shop"}', value: 1 }
          - { labels: '{alertname="BinlogmqSinkFailing",destination="mixed"}', value: 1 }
          - { labels: '{alertname="BinlogmqLagging",destination="mixed"}', value: 1 }

  - name: one alert fires throughout a stop or an outage, also while a retry seems to work
    interval: 1m
    input_series:
      - { series: 'up{job="binlogmq",instance="a"}', values: 1x90 }
      - { series: 'binlogmq_sink_up{job="binlogmq",instance="a",destination="broker",sink="k",kind="kafka"}', values: 0x29 1 0x49 1x10 }
      - { series: 'binlogmq_sink_lag_seconds{job="binlogmq",instance="a",destination="broker",sink="k",kind="kafka"}', values: 0+60x79 0x10 }
      - { series: 'binlogmq_sink_unrepaired_seconds{job="binlogmq",instance="a",destination="broker",sink="k",kind="kafka"}', values: 0+60x79 0x10 }
      - { series: 'binlogmq_snapshot_up{job="binlogmq",instance="a",destination="broker"}', values: 0x79 1x10 }
      - { series: 'binlogmq_destination_up{job="binlogmq",instance="a",destination="stop"}', values: 0x29 1 0x49 1x10 }
      - { series: 'binlogmq_sink_up{job="binlogmq",instance="a",destination="stop",sink="k",kind="kafka"}', values: 0x29 1 0x49 1x10 }
      - { series: 'binlogmq_sink_lag_seconds{job="binlogmq",instance="a",destination="stop",sink="k",kind="kafka"}', values: 0+60x79 0x10 }
      - { series: 'binlogmq_binlog_retention_seconds{job="binlogmq",instance="a",destination="stop"}', values: 10800-60x90 }
    promql_expr_test:
      - expr: sum by (alertname, destination) (count_over_time(ALERTS{alertstate="firing"}[2h]))
        eval_time: 75m
        exp_samples:
          - { labels: '{alertname="BinlogmqSinkFailing",destination="broker"}', value: 71 }
          - { labels: '{alertname="BinlogmqDestinationFailing",destination="stop"}', value: 71 }
      - { expr: ALERTS, eval_time: 85m, exp_samples: [] }

  - name: one stop fires one critical alert
    interval: 1m
    input_series:
      - { series: 'up{job="binlogmq",instance="a"}', values: 1x90 }
      - { series: 'up{job="binlogmq-exited",instance="a"}', values: 1x5 0x85 }
      - { series: 'up{job="binlogmq-exited",instance="b"}', values: 1x5 0x85 }
      - { series: 'binlogmq_destination_up{job="binlogmq",instance="a",destination="on-all-nodes"}', values: 1x5 0x85 }
      - { series: 'binlogmq_lease_owner{job="binlogmq",instance="a",destination="on-all-nodes"}', values: 1x5 0x85 }
      - { series: 'binlogmq_sink_up{job="binlogmq",instance="a",destination="on-all-nodes",sink="kafka",kind="kafka"}', values: 1x5 0x85 }
      - { series: 'binlogmq_destination_up{job="binlogmq",instance="b",destination="on-all-nodes"}', values: 1x5 0x85 }
      - { series: 'binlogmq_lease_owner{job="binlogmq",instance="b",destination="on-all-nodes"}', values: 1x5 0x85 }
      - { series: 'binlogmq_sink_up{job="binlogmq",instance="b",destination="on-all-nodes",sink="kafka",kind="kafka"}', values: 1x5 0x85 }
      - { series: 'binlogmq_destination_up{job="binlogmq",instance="a",destination="purged"}', values: 1x5 0x85 }
      - { series: 'binlogmq_lag_seconds{job="binlogmq",instance="a",destination="purged"}', values: 0+60x90 }
      - { series: 'binlogmq_binlog_retention_seconds{job="binlogmq",instance="a",destination="purged"}', values: 600000x5 0x85 }
      - { series: 'binlogmq_sink_up{job="binlogmq",instance="a",destination="short-retention",sink="kafka",kind="kafka"}', values: 1x5 0x85 }
      - { series: 'binlogmq_binlog_retention_seconds{job="binlogmq",instance="a",destination="short-retention"}', values: 10800-60x90 }
      - { series: 'binlogmq_destination_up{job="binlogmq",instance="a",destination="unowned"}', values: 1x90 }
      - { series: 'binlogmq_lease_owner{job="binlogmq",instance="a",destination="unowned"}', values: 1x5 0x85 }
      - { series: 'binlogmq_destination_up{job="binlogmq",instance="a",destination="flapping"}', values: 1x5 0x2 1 0x2 1 0x2 1 0x2 1 }
      - { series: 'binlogmq_sink_up{job="binlogmq",instance="a",destination="flapping",sink="kafka",kind="kafka"}', values: 1x5 0x85 }
      - { series: 'binlogmq_destination_up{job="binlogmq",instance="a",destination="neglected"}', values: 1x5 0x85 }
      - { series: 'binlogmq_binlog_retention_seconds{job="binlogmq",instance="a",destination="neglected"}', values: 25200-60x90 }
      - { series: 'binlogmq_sink_up{job="binlogmq",instance="a",destination="two-incidents",sink="kafka",kind="kafka"}', values: 1x5 0x85 }
      - { series: 'binlogmq_destination_up{job="binlogmq",instance="b",destination="two-incidents"}', values: 1x5 0x85 }
      - { series: 'binlogmq_meta_connected{job="binlogmq",instance="b",destination="two-incidents"}', values: 1x5 0x85 }
    promql_expr_test:
      - expr: count by (alertname, destination) (max_over_time(ALERTS{alertstate="firing",severity="critical"}[20m]))
        eval_time: 20m
        exp_samples:
          - { labels: '{alertname="BinlogmqDown"}', value: 1 }
          - { labels: '{alertname="BinlogmqDestinationFailing",destination="on-all-nodes"}', value: 1 }
          - { labels: '{alertname="BinlogmqDestinationFailing",destination="purged"}', value: 1 }
          - { labels: '{alertname="BinlogmqDestinationFailing",destination="neglected"}', value: 1 }
          - { labels: '{alertname="BinlogmqDestinationFailing",destination="two-incidents"}', value: 1 }
          - { labels: '{alertname="BinlogmqSinkFailing",destination="short-retention"}', value: 1 }
          - { labels: '{alertname="BinlogmqSinkFailing",destination="flapping"}', value: 1 }
          - { labels: '{alertname="BinlogmqSinkFailing",destination="two-incidents"}', value: 1 }
          - { labels: '{alertname="BinlogmqDestinationWithoutOwner",destination="unowned"}', value: 1 }
      - expr: count by (destination, severity) (ALERTS{alertstate="firing",alertname="BinlogmqBinlogExpiring"})
        eval_time: 80m
        exp_samples:
          - { labels: '{destination="neglected",severity="critical"}', value: 1 }

  - name: a forgotten pause
    interval: 1m
    input_series:
      - { series: 'up{job="binlogmq",instance="a"}', values: 1x90 }
      - { series: 'binlogmq_sink_lag_seconds{job="binlogmq",instance="a",destination="shop",sink="kafka",kind="kafka"}', values: 0+60x90 }
      - { series: 'binlogmq_sink_paused{job="binlogmq",instance="a",destination="shop",sink="kafka",kind="kafka"}', values: 1x90 }
      - { series: 'binlogmq_binlog_retention_seconds{job="binlogmq",instance="a",destination="shop"}', values: 25200-60x90 }
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 50m
        exp_samples: []
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 70m
        exp_samples:
          - { labels: '{alertname="BinlogmqSinkPaused"}', value: 1 }
          - { labels: '{alertname="BinlogmqBinlogExpiring"}', value: 1 }

  - name: changes skipped before the first scrape, and again later
    interval: 1m
    input_series:
      - { series: 'up{job="binlogmq",instance="a"}', values: 1x90 }
      - { series: 'binlogmq_source_lost_positions_total{job="binlogmq",instance="a",destination="shop"}', values: 1x90 }
      - { series: 'binlogmq_source_unread_rows_total{job="binlogmq",instance="a",destination="shop"}', values: 0x50 7x40 }
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 1m
        exp_samples:
          - { labels: '{alertname="BinlogmqChangesSkipped"}', value: 1 }
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 45m
        exp_samples: []
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 55m
        exp_samples:
          - { labels: '{alertname="BinlogmqChangesSkipped"}', value: 1 }


  - name: warnings about column rules cause one alert per destination
    interval: 1m
    input_series:
      - { series: 'up{job="binlogmq",instance="a"}', values: 1x30 }
      - { series: 'binlogmq_column_rule_warnings{job="binlogmq",instance="a",destination="fine",reason="unmatched"}', values: 1x10 0x20 }
      - { series: 'binlogmq_column_rule_warnings{job="binlogmq",instance="a",destination="shop",reason="unmatched"}', values: 1x30 }
      - { series: 'binlogmq_column_rule_warnings{job="binlogmq",instance="a",destination="shop",reason="unprotected"}', values: 2x30 }
      - { series: 'binlogmq_column_rule_warnings{job="binlogmq",instance="b",destination="shop",reason="nodes_disagree"}', values: 1x30 }
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 14m
        exp_samples: []
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 16m
        exp_samples:
          - { labels: '{alertname="BinlogmqColumnsUnprotected"}', value: 1 }

  - name: held-back tables with rows raise one alert
    interval: 1m
    input_series:
      - { series: 'up{job="binlogmq",instance="a"}', values: 1x30 }
      - { series: 'binlogmq_sink_held_back_tables{job="binlogmq",instance="a",destination="shop",sink="a"}', values: 3x30 }
      - { series: 'binlogmq_sink_held_back_tables{job="binlogmq",instance="a",destination="shop",sink="b"}', values: 3x30 }
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 16m
        exp_samples:
          - { labels: '{alertname="BinlogmqTablesHeldBack"}', value: 1 }

  - name: drift alerts only with auto_repair
    interval: 1m
    input_series:
      - { series: 'up{job="binlogmq",instance="a"}', values: 1x90 }
      - { series: 'binlogmq_sink_drift{job="binlogmq",instance="a",destination="shop",sink="plain",table="shop.t",cause="cascade"}', values: 1x90 }
      - { series: 'binlogmq_sink_unrepaired_seconds{job="binlogmq",instance="a",destination="shop",sink="mirror"}', values: 0+60x90 }
      - { series: 'binlogmq_sink_deletes_waiting{job="binlogmq",instance="a",destination="shop",sink="mirror",table="shop.t"}', values: _x60 500x30 }
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 55m
        exp_samples: []
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 70m
        exp_samples:
          - { labels: '{alertname="BinlogmqRepairOverdue"}', value: 1 }
          - { labels: '{alertname="BinlogmqDeletesWaiting"}', value: 1 }

  - name: each table that needs an operator causes one alert
    interval: 1m
    input_series:
      - { series: 'up{job="binlogmq",instance="a"}', values: 1x30 }
      - { series: 'binlogmq_sink_tables{job="binlogmq",instance="a",destination="shop",sink="fine",state="equal"}', values: 9x30 }
      - { series: 'binlogmq_sink_tables{job="binlogmq",instance="a",destination="shop",sink="fine",state="cannot_converge"}', values: 0x30 }
      - { series: 'binlogmq_sink_table_state{job="binlogmq",instance="a",destination="shop",sink="fine",table="shop.t",state="repairing"}', values: 1x30 }
      - { series: 'binlogmq_sink_tables{job="binlogmq",instance="a",destination="shop",sink="expiring",state="cannot_converge"}', values: 2x20 0x10 }
      - { series: 'binlogmq_sink_table_state{job="binlogmq",instance="a",destination="shop",sink="renamed",table="shop.t",state="needs_approval"}', values: 1x20 stale }
      - { series: 'binlogmq_sink_table_state{job="binlogmq",instance="a",destination="shop",sink="emptied",table="shop.t",state="needs_approval"}', values: 1x20 stale }
      - { series: 'binlogmq_sink_deletes_waiting{job="binlogmq",instance="a",destination="shop",sink="emptied",table="shop.t"}', values: 500x20 stale }
    promql_expr_test:
      - expr: count by (alertname, sink) (ALERTS{alertstate="firing"})
        eval_time: 18m
        exp_samples:
          - { labels: '{alertname="BinlogmqTableCannotConverge",sink="expiring"}', value: 1 }
          - { labels: '{alertname="BinlogmqTableNeedsApproval",sink="renamed"}', value: 1 }
          - { labels: '{alertname="BinlogmqDeletesWaiting",sink="emptied"}', value: 1 }
      - expr: count by (alertname, sink) (ALERTS{alertstate="firing"})
        eval_time: 25m
        exp_samples: []

  - name: kept tables and tables without a key are quiet, but hide no others
    interval: 1m
    input_series:
      - { series: 'up{job="binlogmq",instance="a"}', values: 1x30 }
      - { series: 'binlogmq_sink_table_state{job="binlogmq",instance="a",destination="shop",sink="quiet",table="shop.t",state="kept"}', values: 1x30 }
      - { series: 'binlogmq_sink_tables{job="binlogmq",instance="a",destination="shop",sink="quiet",state="cannot_converge"}', values: 2x30 }
      - { series: 'binlogmq_sink_keyless_tables{job="binlogmq",instance="a",destination="shop",sink="quiet"}', values: 2x30 }
      - { series: 'binlogmq_sink_tables{job="binlogmq",instance="a",destination="shop",sink="denied",state="cannot_converge"}', values: 3x30 }
      - { series: 'binlogmq_sink_keyless_tables{job="binlogmq",instance="a",destination="shop",sink="denied"}', values: 2x30 }
    promql_expr_test:
      - expr: count by (alertname, sink, state) (ALERTS{alertstate="firing"})
        eval_time: 18m
        exp_samples:
          - { labels: '{alertname="BinlogmqTableCannotConverge",sink="denied",state="cannot_converge"}', value: 1 }
