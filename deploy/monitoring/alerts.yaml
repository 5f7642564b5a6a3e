# Prometheus alert rules. They assume one scrape job per deployment, with "binlogmq" in its name.
# docs/guide/runbook.md says what to do when a destination or sink has stopped.
#
# One stop fires one critical alert, however many nodes show it. BinlogmqDestinationFailing silences
# the other symptoms, but only after four minutes, so a failure that comes and goes hides nothing.
groups:
  - name: binlogmq
    rules:
      - alert: BinlogmqDown
        # With on_failure: exit, a stop can end all nodes. That gives one alert without an instance.
        expr: >-
          (max by (job, namespace) (up{job=~".*binlogmq.*"}) == 0 and count by (job, namespace) (up{job=~".*binlogmq.*"}) > 1)
          or on (job, namespace) up{job=~".*binlogmq.*"} == 0
          or absent(up{job=~".*binlogmq.*"})
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: binlogmq {{ $labels.instance }} is not responding
          description: Check the process and its log. If it has exited, binlogmq recover shows why.

      - alert: BinlogmqDestinationFailing
        expr: min by (job, namespace, destination) (binlogmq_destination_up) == 0
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: Destination {{ $labels.destination }} is failing
          description: Run binlogmq status for the error and its fix. If the destination has stopped, run binlogmq recover.

      - alert: BinlogmqDestinationWithoutOwner
        expr: >-
          sum by (job, destination) (binlogmq_lease_owner) == 0
          unless on (job, destination) max_over_time(binlogmq_destination_up[4m]) == 0
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: No node owns destination {{ $labels.destination }}
          description: Check the state store, and run binlogmq status on each node.

      - alert: BinlogmqSinkFailing
        # Another node that has only lost the state store says nothing about this sink.
        expr: >-
          min by (job, namespace, destination, sink) (
          binlogmq_sink_up == 0 unless on (job, instance, destination) max_over_time(binlogmq_destination_up[4m]) == 0)
          unless on (job, destination) (max_over_time(binlogmq_destination_up[4m]) == 0 unless binlogmq_meta_connected == 0)
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: Sink {{ $labels.destination }}/{{ $labels.sink }} is failing
          description: Run binlogmq status for the error and its fix. If the sink has stopped, run binlogmq recover.

      - alert: BinlogmqBinlogExpiring
        # A current pipeline is safe even if the source keeps its binlog for under six hours.
        # A stop has its own alert, so it pages again only if it had more time, and has used that up.
        expr: >-
          (binlogmq_binlog_retention_seconds < 6 * 3600 and on (job, instance, destination)
          (binlogmq_lag_seconds > 300 or binlogmq_sink_paused == 1)
          unless on (job, instance, destination) (max_over_time(binlogmq_destination_up[4m]) == 0 or max_over_time(binlogmq_sink_up[4m]) == 0))
          or
          (0 < binlogmq_binlog_retention_seconds < 6 * 3600 and max_over_time(binlogmq_binlog_retention_seconds[6h]) > 6 * 3600
          and on (job, instance, destination) (binlogmq_destination_up == 0 or binlogmq_sink_up == 0))
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: The source may purge a binlog that {{ $labels.destination }} needs in {{ $value | humanizeDuration }}
          description: Raise the source's binlog retention, and resume or recover the slowest sink.

      - alert: BinlogmqBinlogExpiring
        expr: >-
          binlogmq_binlog_retention_seconds < 6 * 3600
          and on (job, instance, destination) (binlogmq_destination_up == 0 or binlogmq_sink_up == 0)
          unless on (job, instance, destination) ALERTS{alertname="BinlogmqBinlogExpiring", severity="critical", alertstate="firing"}
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: The source may purge a binlog that {{ $labels.destination }} needs in {{ $value | humanizeDuration }}
          description: Raise the source's binlog retention, and end the failure.

      - alert: BinlogmqChangesSkipped
        # The counters can rise before the first scrape, which increase() would miss.
        expr: >-
          sum by (job, instance, destination) ({__name__=~"binlogmq_source_(lost_positions|passed_statements|unread_rows)_total"}) > 0
          unless
          sum by (job, instance, destination) ({__name__=~"binlogmq_source_(lost_positions|passed_statements|unread_rows)_total"})
          == sum by (job, instance, destination) ({__name__=~"binlogmq_source_(lost_positions|passed_statements|unread_rows)_total"} offset 30m)
        labels: { severity: critical }
        annotations:
          summary: A skip policy dropped changes of {{ $labels.destination }}
          description: The log says which. Run binlogmq verify --repair --delete-extra --strict.

      - alert: BinlogmqLagging
        expr: binlogmq_lag_seconds > 300
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: Destination {{ $labels.destination }} lags by {{ $value | humanizeDuration }}
          description: A full ring buffer points to a sink; an empty one to the source or the network.

      - alert: BinlogmqSourceLagging
        expr: binlogmq_source_replica_delay_seconds > 300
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
        expr: binlogmq_snapshot_up == 0
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: A snapshot of {{ $labels.destination }} is failing
          description: Run binlogmq snapshot status for the error and its fix.

      - alert: BinlogmqStateStoreUnreachable
        expr: binlogmq_meta_connected == 0
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: binlogmq {{ $labels.instance }} cannot reach the state store
          description: This node cannot own a destination until it reconnects.

      - alert: BinlogmqColumnsUnprotected
        expr: max by (job, destination) (binlogmq_column_rule_warnings) > 0
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: Destination {{ $labels.destination }} may publish values that a column rule should protect
          description: Run binlogmq status for the rule and the fix.

      - alert: BinlogmqHangingTransaction
        expr: binlogmq_sink_hanging_partitions > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: A hanging Kafka transaction blocks consumers of {{ $labels.destination }}/{{ $labels.sink }}
          description: Find and abort it with kafka-transactions.sh.

      - alert: BinlogmqRepairOverdue
        expr: binlogmq_sink_unrepaired_seconds > 3600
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
