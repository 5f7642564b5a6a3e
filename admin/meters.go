package admin

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/prometheus/client_golang/prometheus"
	"go.opentelemetry.io/otel/attribute"
	otelprom "go.opentelemetry.io/otel/exporters/prometheus"
	"go.opentelemetry.io/otel/metric"
	sdk "go.opentelemetry.io/otel/sdk/metric"
)

const meterName = "github.com/binlogmq/binlogmq"

// meters registers every metric with a provider of its own, which exports to reg.
func meters(reg prometheus.Registerer, report func() Report) (*sdk.MeterProvider, error) {
	exporter, err := otelprom.New(otelprom.WithRegisterer(reg), otelprom.WithoutScopeInfo(), otelprom.WithoutTargetInfo(),
		otelprom.WithProducer(LatencyProducer(report)))
	if err != nil {
		return nil, fmt.Errorf("admin: metrics exporter: %w", err)
	}
	// The report bounds the series. The SDK's limit would merge those of many sinks.
	provider := sdk.NewMeterProvider(sdk.WithReader(exporter), sdk.WithCardinalityLimit(0))
	return provider, registerMetrics(provider, report, nil) // Prometheus recognizes a reset
}

// RegisterMetrics adds binlogmq's counters and gauges to provider. Each
// collection calls report once. See also [LatencyProducer]. A counter keeps its
// total when the restart of a destination or sink resets the report's.
func RegisterMetrics(provider metric.MeterProvider, report func() Report) error {
	return registerMetrics(provider, report, new(runningTotals))
}

// registerMetrics is RegisterMetrics. totals may be nil.
func registerMetrics(provider metric.MeterProvider, report func() Report, totals *runningTotals) error {
	meter := provider.Meter(meterName)
	set := &meterSet{meter: meter}
	info := set.gauge("binlogmq_build_info", "Always 1.")
	tables := set.counter("binlogmq_sink_table_rows", "Confirmed row changes. "+
		"Beyond 100 tables per sink, the rest count as _other until a table has been idle for 10 minutes.")
	rules := set.gauge("binlogmq_column_rule_warnings",
		"Warnings in status that protected values may be published. The reasons are unmatched, unprotected and nodes_disagree.")
	repairs := newRepairMeters(set)
	states := newStateMeters(set)
	if err := errors.Join(set.errs...); err != nil {
		return fmt.Errorf("admin: register metrics: %w", err)
	}
	all := make(instruments, len(Metrics))
	counters := instruments{tables, repairs.repaired}
	for i := range Metrics {
		var err error
		if all[i], err = Metrics[i].instrument(meter); err != nil {
			return fmt.Errorf("admin: metric %s: %w", Metrics[i].Name, err)
		}
		if Metrics[i].Counter {
			counters = append(counters, all[i])
		}
	}
	_, err := meter.RegisterCallback(func(_ context.Context, o metric.Observer) error {
		if totals != nil {
			totals.mu.Lock() // an older report would look like a reset
			defer totals.mu.Unlock()
			o = totals.begin(o, counters)
		}
		r := report()
		o.ObserveInt64(info, 1, metric.WithAttributes(attribute.String("version", r.Version)))
		for _, d := range r.Destinations {
			all.observe(o, &d, nil, attribute.String("destination", d.Name))
			observeRuleWarnings(o, rules, &d)
			for _, s := range d.Sinks {
				all.observe(o, nil, &s, sinkLabels(&d, &s)...)
				repairs.observe(o, &d, &s)
				states.observe(o, &d, &s)
				if s.Traffic != nil {
					observeTables(o, tables, &d, &s)
				}
			}
		}
		return nil
	}, slices.Concat(set.created, all)...)
	if err != nil {
		return fmt.Errorf("admin: register metrics: %w", err)
	}
	return nil
}

// meterSet creates the instruments that are not in Metrics, and collects them and their errors.
type meterSet struct {
	meter   metric.Meter
	created instruments
	errs    []error
}

func (s *meterSet) gauge(name, help string) metric.Int64Observable {
	return s.add(s.meter.Int64ObservableGauge(name, metric.WithDescription(help)))
}

func (s *meterSet) counter(name, help string) metric.Int64Observable {
	return s.add(s.meter.Int64ObservableCounter(name, metric.WithDescription(help)))
}

func (s *meterSet) add(instrument metric.Int64Observable, err error) metric.Int64Observable {
	s.created = append(s.created, instrument)
	s.errs = append(s.errs, err)
	return instrument
}

func (m *Metric) instrument(meter metric.Meter) (metric.Observable, error) {
	help := metric.WithDescription(m.Help)
	switch {
	case m.Counter:
		return meter.Int64ObservableCounter(m.Name, help)
	case m.Float:
		return meter.Float64ObservableGauge(m.Name, help)
	}
	return meter.Int64ObservableGauge(m.Name, help)
}

// instruments holds the instrument of each entry of Metrics.
type instruments []metric.Observable

// observe records the metrics of either a destination or a sink.
func (all instruments) observe(o metric.Observer, d *Destination, s *Sink, labels ...attribute.KeyValue) {
	at := metric.WithAttributes(labels...)
	for i, instrument := range all {
		value, known := 0.0, false
		if m := &Metrics[i]; d != nil && m.dest != nil {
			value, known = m.dest(d)
		} else if s != nil && m.sink != nil {
			value, known = m.sink(s)
		}
		if !known {
			continue
		}
		switch instrument := instrument.(type) {
		case metric.Int64Observable:
			o.ObserveInt64(instrument, int64(value), at)
		case metric.Float64Observable:
			o.ObserveFloat64(instrument, value, at)
		}
	}
}

func sinkLabels(d *Destination, s *Sink) []attribute.KeyValue {
	return []attribute.KeyValue{attribute.String("destination", d.Name), attribute.String("sink", s.Name), attribute.String("kind", s.Kind)}
}
