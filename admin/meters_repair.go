package admin

import (
	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/metric"
)

// repairMeters are the metrics of drift and repairs, which have a series per table.
type repairMeters struct {
	drift, waiting, equal, repaired, heldBack metric.Int64Observable
}

func newRepairMeters(set *meterSet) (m repairMeters) {
	m.drift = set.gauge("binlogmq_sink_drift", "1 while a topic may not match its table.")
	m.waiting = set.gauge("binlogmq_sink_deletes_waiting", "Deletes of a repair that need approval.")
	m.equal = set.gauge("binlogmq_sink_table_equal_timestamp_seconds", "When a table was last proven equal to its topic.")
	m.repaired = set.counter("binlogmq_sink_repaired_keys", "Keys that automatic repairs have published.")
	m.heldBack = set.gauge("binlogmq_sink_held_back_tables", "Held-back tables that have rows, or were dropped with rows. Absent if there are none.")
	return m
}

// maxDriftSeries is how many drift records of a sink get a series of their own.
const maxDriftSeries = 1000

func (m *repairMeters) observe(o metric.Observer, d *Destination, s *Sink) {
	labels := func(table string, more ...attribute.KeyValue) metric.ObserveOption {
		return metric.WithAttributes(append(append(sinkLabels(d, s), attribute.String("table", table)), more...)...)
	}
	notes := s.Notes()
	var heldBack int64
	for i, drift := range notes.Drift {
		if drift.HasRows {
			heldBack++
		}
		if i >= maxDriftSeries && drift.DeletesWaiting == 0 {
			drift.Table = "*.*"
		}
		o.ObserveInt64(m.drift, 1, labels(drift.Table, attribute.String("cause", drift.Cause)))
		if drift.DeletesWaiting > 0 && notes.AutoRepair {
			o.ObserveInt64(m.waiting, drift.DeletesWaiting, labels(drift.Table))
		}
	}
	if heldBack > 0 {
		o.ObserveInt64(m.heldBack, heldBack, metric.WithAttributes(sinkLabels(d, s)...))
	}
	for _, t := range notes.Checked {
		if !t.Equal.IsZero() {
			o.ObserveInt64(m.equal, t.Equal.Unix(), labels(t.Table))
		}
		if t.Rows+t.Deletes > 0 {
			o.ObserveInt64(m.repaired, t.Rows, labels(t.Table, attribute.String("op", "snapshot")))
			o.ObserveInt64(m.repaired, t.Deletes, labels(t.Table, attribute.String("op", "delete")))
		}
	}
}
