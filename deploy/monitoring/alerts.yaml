# Prometheus alert rules. Scrape every node, in a job with "binlogmq" in its name.
# docs/guide/failures.md says what to do when a destination or sink has stopped.
#
# The nodes of one deployment are the targets whose labels differ only in instance and pod. So the rules
# name the labels to drop or ignore. A list of those to keep would lose the labels that route an alert,
# and would mix up deployments.
#
# One stop or outage fires one alert, however many nodes show it. Only an alert that really fires
# silences other symptoms, so a failure that comes and goes hides nothing.
# Keep the rules in one group and in this order, because they read the results of earlier ones.
groups:
  - name: binlogmq
    rules:
      # BinlogmqDown has no "for", which would start over whenever its labels change.
      # These rules measure its five minutes instead.
      - record: binlogmq:no_targets
        expr: absent(up{job=~".*binlogmq.*"})

      - record: binlogmq:node_down
        expr: >-
          up{job=~".*binlogmq.*"} == 0
          and up{job=~".*binlogmq.*"} offset 5m == 0
          and max_over_time(up{job=~".*binlogmq.*"}[5m]) == 0

      # With on_failure: exit, a stop ends one node after the other, so the first one's five minutes suffice.
      # Pods that are replaced without ever answering count too. A node that keeps restarting does not.
      # Once a node has its own alert, that stays until all others are down for good.
      - record: binlogmq:all_nodes_down
        expr: >-
          (
            max without (instance, pod) (binlogmq:node_down)
            or
            max without (instance, pod) (max_over_time(up{job=~".*binlogmq.*"}[5m])) == 0
            and max without (instance, pod) (up{job=~".*binlogmq.*"} offset 5m) == 0
          )
          and count without (instance, pod) (up{job=~".*binlogmq.*"}) > 1
          unless ignoring (instance, pod) (up{job=~".*binlogmq.*"} == 1 or changes(up{job=~".*binlogmq.*"}[5m]) > 1)
          unless ignoring (instance, pod) (
            (up{job=~".*binlogmq.*"} unless (binlogmq:node_down and changes(up{job=~".*binlogmq.*"}[15m]) < 2))
            and ignoring (instance, pod, alertname, alertstate, severity) ALERTS{alertname="BinlogmqDown", instance!=""}
          )

      - alert: BinlogmqDown
        expr: >-
          binlogmq:all_nodes_down
          or ignoring (instance, pod) binlogmq:node_down
          or (binlogmq:no_targets offset 5m and absent_over_time(up{job=~".*binlogmq.*"}[5m]))
        labels: { severity: critical }
        annotations:
          summary: binlogmq {{ $labels.instance }} is not responding
          description: Check the process and its log. If it has exited, binlogmq recover shows why.

      - alert: BinlogmqDestinationFailing
        # A retry that must fail seems to work at first, so this alert and the sink's end only after two healthy minutes.
        expr: >-
          min without (instance, pod) (binlogmq_destination_up) == 0
          or (
            min without (instance, pod) (min_over_time(binlogmq_destination_up[2m])) == 0
            and ignoring (alertname, alertstate, severity) ALERTS{alertname="BinlogmqDestinationFailing", alertstate="firing"}
          )
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: Pipeline {{ $labels.destination }} is failing
          description: Run binlogmq status for the error, its fix and how long the source keeps the binlog. If the pipeline has stopped, run binlogmq recover.

      - alert: BinlogmqDestinationWithoutOwner
        # Any owner in the job and namespace counts. Otherwise a label such as zone would make a healthy standby page.
        # A failure explains the missing owner if its alert came first, or if both have just begun.
        expr: >-
          sum without (instance, pod) (binlogmq_lease_owner) == 0
          unless on (job, namespace, destination) binlogmq_lease_owner == 1
          unless ignoring (alertname, alertstate, severity) (
            ALERTS{alertname="BinlogmqDestinationFailing", alertstate="firing"}
            unless ignoring (alertname) ALERTS{alertname="BinlogmqDestinationWithoutOwner", alertstate="firing"}
          )
          unless ignoring (instance, pod) (binlogmq_lease_owner offset 2m == 1 and ignoring (instance, pod) binlogmq_destination_up == 0)
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: No node owns pipeline {{ $labels.destination }}
          description: Check the state store, and run binlogmq status on each node.

      - alert: BinlogmqSinkFailing
        # Only a failure of the same node explains a sink's error. If both have just begun,
        # this alert waits for two more minutes, so that the destination's fires first.
        expr: >-
          min without (instance, pod) (
            (
              binlogmq_sink_up == 0
              or (
                min_over_time(binlogmq_sink_up[2m]) == 0
                and ignoring (instance, pod, alertname, alertstate, severity) ALERTS{alertname="BinlogmqSinkFailing", alertstate="firing"}
              )
            )
            unless ignoring (sink, kind) (
              min_over_time(binlogmq_destination_up[2m]) == 0
              and ignoring (instance, pod, alertname, alertstate, severity) ALERTS{alertname="BinlogmqDestinationFailing", alertstate="firing"}
            )
            unless (binlogmq_sink_up offset 2m == 1 and ignoring (sink, kind) binlogmq_destination_up == 0)
          )
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: Sink {{ $labels.destination }}/{{ $labels.sink }} is failing
          description: Run binlogmq status for the error, its fix and how long the source keeps the binlog. If the sink has stopped, run binlogmq recover.

      # One series for each destination or sink whose failure fires an alert. Its symptoms need none.
      - record: binlogmq:failing
        expr: >-
          max without (alertname, alertstate, severity, kind) (
            ALERTS{alertname=~"BinlogmqDestinationFailing|BinlogmqDestinationWithoutOwner|BinlogmqSinkFailing", alertstate="firing"}
          )

      - alert: BinlogmqBinlogExpiring
        # A current pipeline is safe even if the source keeps its binlog for under six hours.
        # A stop has its own alert, so it pages again only if it had more time, and has used that up.
        expr: >-
          (
            binlogmq_binlog_retention_seconds < 6 * 3600
            and ignoring (sink, kind) (binlogmq_lag_seconds > 300 or binlogmq_sink_lag_seconds > 300 or binlogmq_sink_paused == 1)
            unless ignoring (sink, kind) (
              (binlogmq_destination_up == 0 or binlogmq_sink_up == 0)
              and ignoring (instance, pod, alertname, alertstate, severity)
              ALERTS{alertname=~"BinlogmqDestinationFailing|BinlogmqSinkFailing", alertstate="firing"}
            )
          ) or (
            0 < binlogmq_binlog_retention_seconds < 6 * 3600
            and max_over_time(binlogmq_binlog_retention_seconds[6h]) > 6 * 3600
            and ignoring (sink, kind) (binlogmq_destination_up == 0 or binlogmq_sink_up == 0)
          )
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: The source may purge a binlog that {{ $labels.destination }} needs in {{ $value | humanizeDuration }}
          description: Raise the source's binlog retention, and resume or recover the slowest sink.

      - alert: BinlogmqChangesSkipped
        # The counters can rise before the first scrape, which increase() would miss.
        expr: >-
          sum without () ({__name__=~"binlogmq_source_(lost_positions|passed_statements|unread_rows)_total"}) > 0
          unless
          sum without () ({__name__=~"binlogmq_source_(lost_positions|passed_statements|unread_rows)_total"})
          == sum without () ({__name__=~"binlogmq_source_(lost_positions|passed_statements|unread_rows)_total"} offset 30m)
        labels: { severity: critical }
        annotations:
          summary: A skip policy dropped changes of {{ $labels.destination }}
          description: The log says which. Run binlogmq verify --repair --delete-extra --strict.

      - alert: BinlogmqLagging
        expr: >-
          max without (sink, kind) (
            binlogmq_sink_lag_seconds > 300
            unless binlogmq_sink_paused == 1
            unless ignoring (instance, pod, kind) binlogmq:failing
            unless ignoring (instance, pod, sink, kind) binlogmq:failing{sink=""}
          )
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: Pipeline {{ $labels.destination }} lags by {{ $value | humanizeDuration }}
          description: A full buffer points to a sink; an empty one to the source or the network.

      - alert: BinlogmqSourceLagging
        expr: binlogmq_source_replica_delay_seconds > 300 unless ignoring (instance, pod) binlogmq:failing
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: The source of {{ $labels.destination }} is {{ $value | humanizeDuration }} behind its primary
          description: The source is a replica, and its delay adds to the lag. See SHOW REPLICA STATUS there.

      - alert: BinlogmqSinkPaused
        expr: binlogmq_sink_paused == 1
        for: 1h
        labels: { severity: warning }
        annotations:
          summary: Sink {{ $labels.destination }}/{{ $labels.sink }} has been paused for an hour
          description: Run binlogmq resume before the source purges its binlog.

      - alert: BinlogmqSnapshotFailing
        expr: binlogmq_snapshot_up == 0 unless ignoring (instance, pod, sink) binlogmq:failing
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: A snapshot of {{ $labels.destination }} is failing
          description: Run binlogmq snapshot status for the error and its fix.

      - alert: BinlogmqStateStoreUnreachable
        expr: min without (instance, pod) (binlogmq_meta_connected) == 0 unless binlogmq:failing
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: A node of {{ $labels.destination }} cannot reach the state store
          description: Run binlogmq status to find the node. It cannot own a pipeline until it reconnects.

      - alert: BinlogmqColumnsUnprotected
        expr: max without (instance, pod, reason) (binlogmq_column_rule_warnings) > 0
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: Pipeline {{ $labels.destination }} may publish values that a column rule should protect
          description: Run binlogmq status for the rule and the fix.

      - alert: BinlogmqTablesHeldBack
        expr: max without (instance, pod, sink) (binlogmq_sink_held_back_tables) > 0
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: Pipeline {{ $labels.destination }} holds back the rows of tables that were made from excluded or filtered ones
          description: Run binlogmq status for the tables, and for the line that publishes or excludes them.

      - alert: BinlogmqHangingTransaction
        expr: binlogmq_sink_hanging_partitions > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: A hanging Kafka transaction blocks consumers of {{ $labels.destination }}/{{ $labels.sink }}
          description: Find and abort it with kafka-transactions.sh.

      - alert: BinlogmqRepairOverdue
        expr: >-
          binlogmq_sink_unrepaired_seconds > 3600
          unless ignoring (instance, pod, kind) binlogmq:failing
          unless ignoring (instance, pod, sink, kind) binlogmq:failing{sink=""}
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: auto_repair has not repaired a table of {{ $labels.destination }}/{{ $labels.sink }} for an hour
          description: Run binlogmq status for the table and the reason.

      - alert: BinlogmqDeletesWaiting
        expr: binlogmq_sink_deletes_waiting > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: Deletes for {{ $labels.table }} in {{ $labels.destination }}/{{ $labels.sink }} wait for approval
          description: If the source is right, run binlogmq recover --choice delete.

      # BinlogmqDeletesWaiting already reports the tables with counted deletes.
      - alert: BinlogmqTableNeedsApproval
        expr: count without (table) (binlogmq_sink_table_state{state="needs_approval"} unless ignoring (state) binlogmq_sink_deletes_waiting > 0)
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: A table of {{ $labels.destination }}/{{ $labels.sink }} needs approval
          description: Run binlogmq recover for the reason and the command.

      - alert: BinlogmqTableCannotConverge
        # A table without a key never converges, which alone is no incident.
        expr: >-
          binlogmq_sink_tables{state="cannot_converge"} > 0
          unless binlogmq_sink_tables{state="cannot_converge"} <= ignoring (state) group_left binlogmq_sink_keyless_tables
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: A table of {{ $labels.destination }}/{{ $labels.sink }} cannot converge
          description: Run binlogmq recover for the reason and the fix.
