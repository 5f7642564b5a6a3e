package admin

import (
	"slices"
	"testing"

	sdk "go.opentelemetry.io/otel/sdk/metric"
	"go.opentelemetry.io/otel/sdk/metric/metricdata"
)

func TestCountersSurviveARestartOfTheirDestination(t *testing.T) {
	reader := sdk.NewManualReader(sdk.WithTemporalitySelector(func(sdk.InstrumentKind) metricdata.Temporality { return metricdata.DeltaTemporality }))
	var rows int64
	err := RegisterMetrics(sdk.NewMeterProvider(sdk.WithReader(reader)), func() Report {
		return Report{Destinations: []Destination{{Name: "shop", Sinks: []Sink{{Name: "out", Rows: rows, InFlight: rows}}}}}
	})
	if err != nil {
		t.Fatal(err)
	}
	var deltas, gauges []int64
	for _, rows = range []int64{500, 1, 3} {
		var collected metricdata.ResourceMetrics
		if err := reader.Collect(t.Context(), &collected); err != nil {
			t.Fatal(err)
		}
		for _, m := range collected.ScopeMetrics[0].Metrics {
			switch m.Name {
			case "binlogmq_sink_rows":
				deltas = append(deltas, m.Data.(metricdata.Sum[int64]).DataPoints[0].Value)
			case "binlogmq_sink_in_flight_messages":
				gauges = append(gauges, m.Data.(metricdata.Gauge[int64]).DataPoints[0].Value)
			}
		}
	}
	if !slices.Equal(deltas, []int64{500, 1, 2}) || !slices.Equal(gauges, []int64{500, 1, 3}) {
		t.Errorf("deltas %v, gauges %v", deltas, gauges)
	}
}
