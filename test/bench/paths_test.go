//go:build bench

package bench

import (
	"fmt"
	"hash/crc32"
	"io"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/binlogmq/binlogmq/test/bench/internal/rig"
)

// path is an interface through which rows leave binlogmq.
type path struct {
	name, title string
	measure     func(*testing.T, *rig.Version, rig.Source) rig.Usage
}

// paths lists the interfaces. None uses TLS.
func (s scenarios) paths() []path {
	tail := func(name, format string) path {
		return path{name, format, func(t *testing.T, v *rig.Version, source rig.Source) rig.Usage { return v.Tail(t, source, format) }}
	}
	consume := func(mode, title string) path {
		return path{mode, title, func(t *testing.T, v *rig.Version, source rig.Source) rig.Usage { return v.Consume(t, source, mode) }}
	}
	kafka := func(name, title, sink string) path {
		return path{name, title, func(t *testing.T, v *rig.Version, source rig.Source) rig.Usage {
			job := s.job(source, rig.Binlogmq{Binary: v.Binary, Sink: sink})
			job.Snapshot = name == "snapshot"
			return job.Publish(t)
		}}
	}
	return []path{
		tail("maxwell", "maxwell"),
		tail("canal_json", "canal-json"),
		tail("flat", "flat"),
		tail("debezium", "debezium"),
		{"avro", "avro", func(t *testing.T, v *rig.Version, source rig.Source) rig.Usage {
			return s.job(source, rig.Binlogmq{Binary: v.Binary, Codec: "avro", Sink: avroKeys(t)}).Publish(t)
		}},
		consume("consume", "`Consume`"),
		consume("scan", "with `Scan`"),
		{"server", "TCP server", func(t *testing.T, v *rig.Version, source rig.Source) rig.Usage {
			server, _ := v.Canal(t, source, "fetch")
			return server
		}},
		{"client", "Go client", func(t *testing.T, v *rig.Version, source rig.Source) rig.Usage {
			_, client := v.Canal(t, source, "parse")
			return client
		}},
		kafka("kafka", "Kafka", ""),
		kafka("rules", "with rules", `filters: [{table: bench.orders, where: "id > 0"}], columns: [{table: bench.orders, hash: [email], hash_secret: a-secret-for-the-benchmark}]`),
		kafka("rename", "`rename`", "columns: [{table: bench.orders, rename: {email: email_address}}]"),
		kafka("compute", "`compute`", `columns: [{table: bench.orders, compute: {login: "email.lowerAscii()"}}]`),
		kafka("skip_unchanged", "`skip_unchanged`", "skip_unchanged: true"),
		kafka("time_zone", "`time_zone`", "time_zone: Europe/Berlin"),
		{"pulsar", "Pulsar", func(t *testing.T, v *rig.Version, source rig.Source) rig.Usage {
			return s.pulsarBroker().Job(source, rig.Binlogmq{Binary: v.Binary}, rig.PulsarAsInit).Publish(t)
		}},
		kafka("snapshot", "Snapshot", ""),
		{"verify", "`verify`", func(t *testing.T, v *rig.Version, source rig.Source) rig.Usage {
			return v.Verify(t, s.job(source, rig.Binlogmq{Binary: v.Binary}))
		}},
	}
}

// neighbors names the path that does most nearly the same work as another.
var neighbors = map[string]string{
	"canal_json":     "maxwell",
	"flat":           "maxwell",
	"debezium":       "maxwell",
	"avro":           "kafka",
	"consume":        "maxwell",
	"scan":           "consume",
	"server":         "maxwell",
	"client":         "server",
	"kafka":          "maxwell",
	"rules":          "kafka",
	"rename":         "kafka",
	"compute":        "kafka",
	"skip_unchanged": "kafka",
	"time_zone":      "kafka",
	"pulsar":         "kafka",
	"snapshot":       "kafka",
	"verify":         "snapshot",
}

// avroKeys returns the keys of an Avro sink. Its registry accepts every schema, since only the first row needs it.
func avroKeys(t *testing.T) string {
	registry := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		schema, err := io.ReadAll(r.Body)
		if err != nil {
			t.Error(err)
		}
		fmt.Fprintf(w, `{"id": %d}`, crc32.ChecksumIEEE(schema)>>1)
	}))
	t.Cleanup(registry.Close)
	return fmt.Sprintf("avro: {types: stable, registry: {url: %q}}", registry.URL)
}

// meter measures the paths of one version, without their startup.
type meter struct {
	version *rig.Version
	oneRow  func() rig.Source
	startup map[string]float64 // CPU seconds by path
}

func (s scenarios) meter(v *rig.Version) meter {
	return meter{v, s.oneRow, map[string]float64{}}
}

// calibrate measures a path's startup, unless that is known. It also starts the servers that the path needs.
func (m meter) calibrate(t *testing.T, p path) {
	if m.startup[p.name] > 0 {
		return
	}
	var seconds []float64
	for range 3 {
		t.Run("startup", func(t *testing.T) { seconds = append(seconds, p.measure(t, m.version, m.oneRow()).Seconds) })
	}
	m.startup[p.name] = rig.Median(seconds)
}

// measure needs a calibrated path.
func (m meter) measure(t *testing.T, p path, source rig.Source) rig.Usage {
	usage := p.measure(t, m.version, source)
	usage.Seconds -= m.startup[p.name]
	return usage
}

// kindSize is the large size in kilobytes of binlog, for a kind whose scale is 1.
var kindSize = rig.Rows * 48 / 1000

// lazyKind is lazySource for a kind of row.
func lazyKind(t *testing.T, kind rig.Kind, kilobytes int) func() rig.Source {
	return lazySource(t, rig.WithGTIDs, kind.Workload(), int(kind.Scale*float64(kilobytes)))
}
