package admin

// Metric describes one destination or sink metric.
type Metric struct {
	Name    string // OpenTelemetry name; Prometheus appends _total to counters
	Help    string
	Counter bool
	Float   bool
	dest    func(*Destination) (float64, bool)
	sink    func(*Sink) (float64, bool)
}

func flag(b bool) float64 {
	if b {
		return 1
	}
	return 0
}

func always(f func(*Destination) int64) func(*Destination) (float64, bool) {
	return func(d *Destination) (float64, bool) { return float64(f(d)), true }
}

func snapshot(f func(*Snapshot) int64) func(*Destination) (float64, bool) {
	return func(d *Destination) (float64, bool) {
		if d.Snapshot == nil {
			return 0, false
		}
		return float64(f(d.Snapshot)), true
	}
}

func sinkValue(f func(*Sink) int64) func(*Sink) (float64, bool) {
	return func(s *Sink) (float64, bool) { return float64(f(s)), true }
}

// Metrics lists every destination and sink metric.
var Metrics = []Metric{
	{Name: "binlogmq_destination_up", Help: "1 if the pipeline has no error, and the source has every binlog that a saved position needs, even that of a paused sink.",
		dest: func(d *Destination) (float64, bool) { return flag(d.up()), true }},
	{Name: "binlogmq_lease_owner", Help: "1 if this process owns the pipeline. The sum over all nodes should be 1.",
		dest: func(d *Destination) (float64, bool) { return flag(d.Owner), true }},
	{Name: "binlogmq_lease_epoch", Help: "Rises with each new owner; 0 with file state.",
		dest: always(func(d *Destination) int64 { return d.Epoch })},
	{Name: "binlogmq_meta_connected", Help: "1 if the state store is reachable.",
		dest: func(d *Destination) (float64, bool) { return flag(d.Meta), true }},
	{Name: "binlogmq_source_lost_positions", Help: "Times on_lost_position was applied; changes may be missing.", Counter: true,
		dest: always(func(d *Destination) int64 { return d.Lost })},
	{Name: "binlogmq_source_skipped_transactions", Help: "Transactions skipped with cursor skip, or with recover because they were unreadable; changes are missing.", Counter: true,
		dest: always(func(d *Destination) int64 { return d.Skipped })},
	{Name: "binlogmq_source_passed_statements", Help: "DML statements that statement_format skipped; changes are missing.", Counter: true,
		dest: always(func(d *Destination) int64 { return d.PassedDML })},
	{Name: "binlogmq_source_unread_rows", Help: "Rows that on_table_error skipped in the main reader; changes are missing.", Counter: true,
		dest: always(func(d *Destination) int64 { return d.Unread })},
	{Name: "binlogmq_source_connected", Help: "1 while the binlog stream is connected.",
		dest: func(d *Destination) (float64, bool) { return flag(d.Connected), true }},
	{Name: "binlogmq_source_stalled", Help: "1 while changes do not reach the server that is read; binlogmq_destination_up is then 0.",
		dest: func(d *Destination) (float64, bool) { return flag(d.Stalled), true }},
	{Name: "binlogmq_source_replica_delay_seconds", Help: "How far the source is behind its own source, which adds to the lag; absent unless it is a replica that reports it.", Float: true,
		dest: func(d *Destination) (float64, bool) {
			if d.ReplicaDelay == nil {
				return 0, false
			}
			return *d.ReplicaDelay, true
		}},
	{Name: "binlogmq_source_read_bytes", Help: "Binlog bytes read.", Counter: true,
		dest: always(func(d *Destination) int64 { return d.Bytes })},
	{Name: "binlogmq_source_events", Help: "Binlog events read.", Counter: true,
		dest: always(func(d *Destination) int64 { return d.Events })},
	{Name: "binlogmq_source_rows", Help: "Row changes captured.", Counter: true,
		dest: always(func(d *Destination) int64 { return d.Rows })},
	{Name: "binlogmq_source_reconnects", Help: "Reconnections of the binlog stream. Steady growth suggests a bad link or a server ID conflict.", Counter: true,
		dest: always(func(d *Destination) int64 { return d.Reconnects })},
	{Name: "binlogmq_lag_seconds", Help: "Age of the oldest change not acknowledged by every sink; 0 when caught up, and absent while unknown.", Float: true,
		dest: func(d *Destination) (float64, bool) { return d.LagSeconds, !d.LagUnknown }},
	{Name: "binlogmq_lag_bytes", Help: "Binlog bytes not read yet; absent while unknown.",
		dest: func(d *Destination) (float64, bool) { return float64(d.LagBytes), d.LagKnown }},
	{Name: "binlogmq_binlog_retention_seconds", Help: "Time until the source may purge a binlog that a saved position needs, measured each minute; absent if unknown or unlimited.", Float: true,
		dest: func(d *Destination) (float64, bool) {
			if d.Retention == nil {
				return 0, false
			}
			return d.Retention.SecondsLeft, !d.Retention.Forever
		}},
	{Name: "binlogmq_ring_events", Help: "Events in the pipeline's buffer.",
		dest: always(func(d *Destination) int64 { return d.RingEvents })},
	{Name: "binlogmq_ring_bytes", Help: "Bytes in the pipeline's buffer, which a slow sink fills.",
		dest: always(func(d *Destination) int64 { return d.RingBytes })},
	{Name: "binlogmq_ring_limit_bytes", Help: "Capacity of the pipeline's buffer.",
		dest: always(func(d *Destination) int64 { return d.RingLimit })},
	{Name: "binlogmq_snapshot_up", Help: "0 if a snapshot is failing or stalled, otherwise 1.",
		dest: snapshot(func(s *Snapshot) int64 { return int64(flag(s.Error == "")) })},
	{Name: "binlogmq_snapshot_queue", Help: "Unfinished snapshots, including the current one.",
		dest: snapshot(func(s *Snapshot) int64 { return int64(len(s.Queue)) })},
	{Name: "binlogmq_snapshot_tables", Help: "Tables in the current snapshot.",
		dest: snapshot(func(s *Snapshot) int64 { return s.Tables })},
	{Name: "binlogmq_snapshot_tables_done", Help: "Completed tables of the current snapshot.",
		dest: snapshot(func(s *Snapshot) int64 { return s.Done })},
	{Name: "binlogmq_snapshot_rows", Help: "Rows emitted by the current snapshot.",
		dest: snapshot(func(s *Snapshot) int64 { return s.Rows })},
	{Name: "binlogmq_snapshot_pending_chunks", Help: "Snapshot chunks retained until every saved position has passed them.",
		dest: snapshot(func(s *Snapshot) int64 { return s.Chunks })},
	{Name: "binlogmq_snapshot_pending_bytes", Help: "Size of the retained snapshot chunks in the state store.",
		dest: snapshot(func(s *Snapshot) int64 { return s.Bytes })},
	{Name: "binlogmq_sink_up", Help: "1 if the sink is healthy.",
		sink: func(s *Sink) (float64, bool) { return flag(s.Healthy()), true }},
	{Name: "binlogmq_sink_paused", Help: "1 if the sink is paused, which counts as healthy.",
		sink: func(s *Sink) (float64, bool) { return flag(s.State == Paused), true }},
	{Name: "binlogmq_sink_rows", Help: "Row changes with at least one confirmed message. Filtered rows and snapshots for other sinks do not count.", Counter: true,
		sink: sinkValue(func(s *Sink) int64 { return s.Rows })},
	{Name: "binlogmq_sink_messages", Help: "Messages that the broker has confirmed.", Counter: true,
		sink: sinkValue(func(s *Sink) int64 { return s.Messages })},
	{Name: "binlogmq_sink_bytes", Help: "Uncompressed bytes of confirmed keys, values and headers.", Counter: true,
		sink: sinkValue(func(s *Sink) int64 { return s.Bytes })},
	{Name: "binlogmq_sink_in_flight_messages", Help: "Messages awaiting confirmation.",
		sink: sinkValue(func(s *Sink) int64 { return s.InFlight })},
	{Name: "binlogmq_sink_in_flight_bytes", Help: "Bytes awaiting confirmation.",
		sink: sinkValue(func(s *Sink) int64 { return s.FlightBytes })},
	{Name: "binlogmq_sink_retries", Help: "Broker requests retried.", Counter: true,
		sink: sinkValue(func(s *Sink) int64 { return s.Retries })},
	{Name: "binlogmq_sink_throttled_seconds", Help: "Time for which a Kafka produce quota or Pulsar publish limit delayed the sink.", Counter: true, Float: true,
		sink: func(s *Sink) (float64, bool) { return s.ThrottledSeconds, true }},
	{Name: "binlogmq_sink_commits", Help: "Kafka transactions committed (delivery: transactional).", Counter: true,
		sink: sinkValue(func(s *Sink) int64 { return s.Commits })},
	{Name: "binlogmq_sink_spread_transactions", Help: "Source transactions split across several Kafka transactions.", Counter: true,
		sink: sinkValue(func(s *Sink) int64 { return s.Spread })},
	{Name: "binlogmq_sink_hanging_partitions", Help: "Partitions where a hanging transaction blocks read_committed consumers.",
		sink: sinkValue(func(s *Sink) int64 { return s.Hanging })},
	{Name: "binlogmq_sink_rollbacks", Help: "Replays from the last acknowledgement after a publishing failure.", Counter: true,
		sink: sinkValue(func(s *Sink) int64 { return s.Rollbacks })},
	{Name: "binlogmq_sink_stubs", Help: "Oversized messages published without their largest columns; counted again in a replay.", Counter: true,
		sink: sinkValue(func(s *Sink) int64 { return s.Stubs })},
	{Name: "binlogmq_sink_splits", Help: "Oversized messages published in parts; counted again in a replay.", Counter: true,
		sink: sinkValue(func(s *Sink) int64 { return s.Splits })},
	{Name: "binlogmq_sink_dead_letters", Help: "Oversized messages published to the dead-letter topic; counted again in a replay.", Counter: true,
		sink: sinkValue(func(s *Sink) int64 { return s.DeadLetters })},
	{Name: "binlogmq_sink_outbox_bad_rows", Help: "Outbox rows that on_bad_row skipped or diverted; counted again in a replay.", Counter: true,
		sink: sinkValue(func(s *Sink) int64 { return s.OutboxBadRows })},
	{Name: "binlogmq_sink_outbox_updates", Help: "Updates of outbox rows, which are skipped; counted again in a replay.", Counter: true,
		sink: sinkValue(func(s *Sink) int64 { return s.OutboxUpdates })},
	{Name: "binlogmq_sink_heartbeat_failures", Help: "Heartbeats that could not be published.", Counter: true,
		sink: sinkValue(func(s *Sink) int64 { return s.HeartbeatFailures })},
	{Name: "binlogmq_sink_unrepaired_seconds", Help: "Age of the oldest drift that a repair can remove; absent without auto_repair.", Float: true,
		sink: func(s *Sink) (float64, bool) { return s.Notes().unrepairedFor().Seconds(), s.Notes().AutoRepair }},
	{Name: "binlogmq_sink_internal_errors", Help: "Acknowledgement accounting errors in this process; report any as a bug.", Counter: true,
		sink: sinkValue(func(s *Sink) int64 { return s.InternalErrors })},
	{Name: "binlogmq_sink_ordinal", Help: "Running number of the last acknowledged change or commit.",
		sink: sinkValue(func(s *Sink) int64 { return s.Ordinal })},
	{Name: "binlogmq_sink_behind", Help: "Changes and commits that the sink has not acknowledged.",
		sink: sinkValue(func(s *Sink) int64 { return s.Behind })},
	{Name: "binlogmq_sink_lag_seconds", Help: "Age of the sink's oldest unacknowledged change; 0 when caught up, and absent while unknown.", Float: true,
		sink: func(s *Sink) (float64, bool) { return s.LagSeconds, !s.LagUnknown }},
	{Name: "binlogmq_sink_cursor_age_seconds", Help: "Time since the position was saved, if it has moved since; otherwise 0. It grows while the state store fails.", Float: true,
		sink: func(s *Sink) (float64, bool) { return s.CursorAge, true }},
	{Name: "binlogmq_sink_catching_up", Help: "1 while the sink catches up with a binlog reader of its own.",
		sink: func(s *Sink) (float64, bool) { return flag(s.CatchingUp), true }},
}
