package admin

import (
	"slices"
	"sync"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/metric"
)

// runningTotals keeps counters from falling. The SDK cannot give an observed counter a new start
// time, and would export a reset as a negative delta. mu is held during a collection.
type runningTotals struct {
	metric.Observer // of the current collection

	mu                sync.Mutex
	counters          instruments
	previous, current map[counterSeries]counterValue
}

type counterSeries struct {
	instrument metric.Int64Observable
	labels     attribute.Distinct
}

type counterValue struct{ reported, beforeResets int64 }

// begin returns the observer for one collection. Like the SDK, it forgets the series that the last one lacked.
func (t *runningTotals) begin(o metric.Observer, counters instruments) metric.Observer {
	t.Observer = o
	t.counters = counters
	t.previous = t.current
	t.current = map[counterSeries]counterValue{}
	return t
}

func (t *runningTotals) ObserveInt64(instrument metric.Int64Observable, value int64, options ...metric.ObserveOption) {
	if slices.Contains(t.counters, metric.Observable(instrument)) {
		labels := metric.NewObserveConfig(options).Attributes()
		series := counterSeries{instrument, labels.Equivalent()}
		total := t.previous[series]
		if value < total.reported {
			total.beforeResets += total.reported
		}
		total.reported = value
		t.current[series] = total
		value += total.beforeResets
	}
	t.Observer.ObserveInt64(instrument, value, options...)
}
