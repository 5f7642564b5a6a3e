package main

import (
	"context"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	otelprom "go.opentelemetry.io/otel/exporters/prometheus"
	sdk "go.opentelemetry.io/otel/sdk/metric"

	"github.com/binlogmq/binlogmq/admin"
)

type metric struct {
	Name   string
	Help   string
	Labels []string // besides destination, sink and kind
}

func metricsPage() (string, error) {
	metrics, err := scrape()
	if err != nil {
		return "", err
	}
	shipped, err := shippedMetrics()
	if err != nil {
		return "", err
	}
	sections := map[string][]metric{}
	for _, m := range metrics {
		section := "other"
		if shipped.MatchString(m.Name) || shipped.MatchString(m.Name+"_bucket") {
			section = "shipped"
		}
		m.Labels = slices.DeleteFunc(m.Labels, func(l string) bool { return l == "destination" || l == "sink" || l == "kind" })
		sections[section] = append(sections[section], m)
	}
	return renderPage("metrics", sections)
}

// metricInQuery matches a metric's name in PromQL, also one with alternatives, such as binlogmq_(a|b)_total.
var metricInQuery = regexp.MustCompile(`binlogmq_\w*(\([\w|]+\)\w+)?`)

// shippedMetrics returns a pattern for the names that the shipped alerts and graphs use.
func shippedMetrics() (*regexp.Regexp, error) {
	var names []string
	for _, file := range []string{"alerts.yaml", "grafana.json"} {
		text, err := os.ReadFile("deploy/monitoring/" + file)
		if err != nil {
			return nil, err
		}
		names = append(names, metricInQuery.FindAllString(string(text), -1)...)
	}
	return regexp.Compile("^(" + strings.Join(names, "|") + ")$")
}

// scrape returns the metrics as Prometheus sees them, sorted by name.
func scrape() ([]metric, error) {
	registry := prometheus.NewRegistry()
	exporter, err := otelprom.New(otelprom.WithRegisterer(registry), otelprom.WithoutScopeInfo(), otelprom.WithoutTargetInfo(),
		otelprom.WithProducer(admin.LatencyProducer(sampleReport)))
	if err != nil {
		return nil, err
	}
	// A scrape omits an instrument that has no value, but a view sees all of them.
	unseen := map[string]bool{}
	provider := sdk.NewMeterProvider(sdk.WithReader(exporter), sdk.WithView(func(i sdk.Instrument) (sdk.Stream, bool) {
		unseen[i.Name] = true
		return sdk.Stream{}, false
	}))
	defer provider.Shutdown(context.Background())
	if err := admin.RegisterMetrics(provider, sampleReport); err != nil {
		return nil, err
	}
	families, err := registry.Gather()
	if err != nil {
		return nil, err
	}
	var metrics []metric
	for _, family := range families {
		m := metric{Name: family.GetName(), Help: family.GetHelp()}
		for _, label := range family.Metric[0].Label {
			m.Labels = append(m.Labels, label.GetName())
		}
		metrics = append(metrics, m)
		delete(unseen, strings.TrimSuffix(m.Name, "_total"))
	}
	for name := range unseen {
		return nil, fmt.Errorf("%s has no value; give it one in sampleReport", name)
	}
	return metrics, nil
}

// sampleReport gives every metric a value.
func sampleReport() admin.Report {
	notes := &admin.SinkNotes{
		AutoRepair: true,
		Drift:      []admin.Drift{{DeletesWaiting: 1, HasRows: true}},
		Checked:    []admin.CheckedTable{{Equal: time.Unix(1, 0), Rows: 1}},
		Tables:     []admin.TableState{{State: admin.TableRepairing}},
	}
	return admin.Report{Destinations: []admin.Destination{{
		LagKnown:     true,
		ReplicaDelay: new(float64),
		Retention:    &admin.Retention{},
		Snapshot:     &admin.Snapshot{},
		Sinks:        []admin.Sink{{SinkNotes: notes, Traffic: sampleTraffic{}}},
	}}}
}

type sampleTraffic struct{}

func (sampleTraffic) Tables() []admin.TableRows                { return []admin.TableRows{{Inserts: 1}} }
func (sampleTraffic) Busiest(int, time.Time) []admin.TableRate { return nil }
func (sampleTraffic) Latency() admin.Histogram                 { return admin.Histogram{Counts: []uint64{1}} }
