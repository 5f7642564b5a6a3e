package admin

import (
	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/metric"
)

// maxStateSeries limits the tables that a sink's metrics name for each state.
const maxStateSeries = 100

// stateMeters are the metrics of table states.
type stateMeters struct {
	tables, state, absent, otherKeys, keyless metric.Int64Observable
}

func newStateMeters(set *meterSet) (m stateMeters) {
	m.tables = set.gauge("binlogmq_sink_tables", "Tables of a sink with auto_repair, by state.")
	m.state = set.gauge("binlogmq_sink_table_state", "1 for a table that is neither equal nor unchecked; at most 100 per state.")
	m.absent = set.gauge("binlogmq_sink_absent_rows", "Rows that have no message and need none, such as those older than a sink without mirror.")
	m.otherKeys = set.gauge("binlogmq_sink_other_producer_keys", "Keys without a row that another producer wrote.")
	m.keyless = set.gauge("binlogmq_sink_keyless_tables", "Tables that cannot converge only because they have no key.")
	return m
}

func (m *stateMeters) observe(o metric.Observer, d *Destination, s *Sink) {
	notes := s.Notes()
	if !notes.AutoRepair {
		return
	}
	labels := func(more ...attribute.KeyValue) metric.ObserveOption {
		return metric.WithAttributes(append(sinkLabels(d, s), more...)...)
	}
	counts := map[string]int64{TableUnchecked: 0, TableEqual: 0, TableRepairing: 0, TableNeedsApproval: 0, TableCannotConverge: 0}
	var absent, otherKeys, keyless int64
	for _, t := range notes.Tables {
		counts[t.State]++
		absent += t.AbsentRows
		otherKeys += t.OtherKeys
		if t.OnlyLacksKey {
			keyless++
		}
		if t.State != TableEqual && t.State != TableUnchecked && counts[t.State] <= maxStateSeries {
			o.ObserveInt64(m.state, 1, labels(attribute.String("table", t.Table), attribute.String("state", t.State)))
		}
	}
	for state, n := range counts {
		o.ObserveInt64(m.tables, n, labels(attribute.String("state", state)))
	}
	o.ObserveInt64(m.absent, absent, labels())
	o.ObserveInt64(m.otherKeys, otherKeys, labels())
	o.ObserveInt64(m.keyless, keyless, labels())
}
