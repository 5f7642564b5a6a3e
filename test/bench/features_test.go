//go:build bench

package bench

import (
	"context"
	"math"
	"testing"
	"time"

	"github.com/binlogmq/binlogmq/test/bench/internal/rig"
)

// These options have goals.
const (
	renamedColumn  = "columns: [{table: bench.orders, rename: {created: created_at}}]"
	computedColumn = `columns: [{table: bench.orders, compute: {cents: "int(price * 100)"}}]`
)

// features measures the cost of each option and safeguard. Every row passes the filters.
func (s scenarios) features(t *testing.T) {
	vary := func(name string, with, without rig.Binlogmq) {
		runMode(t, name, func(t *testing.T) { rig.SideBySide(t, s.job(s.mixed(), with).Drain, s.job(s.mixed(), without).Drain) })
	}
	add := func(name, keys string) { vary(name, rig.Binlogmq{Sink: keys}, rig.Binlogmq{}) }

	add("plain", "") // shows the noise
	add("columns", "columns: [{table: bench.orders, exclude: [city], mask: [sku], truncate: {note: 60}}]")
	add("hash", "columns: [{table: bench.orders, hash: [customer], hash_secret: a-secret-for-the-benchmark}]")
	add("route", `routes: [{regex: 'bench\..*', topic: $TOPIC, unique_keys: true}]`)
	add("filter_text", `filters: [{table: bench.orders, where: "city != 'Atlantis'"}]`)
	add("filter_decimal", `filters: [{table: bench.orders, where: "price >= 0.0"}]`)
	runMode(t, "dashboard", func(t *testing.T) {
		plain := s.job(s.mixed(), rig.Binlogmq{})
		watched := plain
		watched.Alongside = watchDashboard
		rig.SideBySide(t, watched.Drain, plain.Drain)
	})

	vary("source_tls", rig.Binlogmq{DefaultTLS: true}, rig.Binlogmq{})
	vary("partial_rows", rig.Binlogmq{Codec: "flat"}, rig.Binlogmq{Codec: "flat", Sink: "allow_partial_rows: true"})
	const unchecked = ", debezium: {bigint.unsigned.handling.mode: long, event.converting.failure.handling.mode: warn}"
	vary("unfit_values", rig.Binlogmq{Codec: "avro", Sink: avroKeys(t)}, rig.Binlogmq{Codec: "avro", Sink: avroKeys(t) + unchecked})
	runMode(t, "inherited_rules", s.inheritedRules)
	runMode(t, "erasure", func(t *testing.T) {
		fill := func(keys string) func(*testing.T) rig.Result {
			job := s.job(s.mixed(), rig.Binlogmq{Codec: "flat", Sink: rig.MirrorKeys + keys})
			job.Snapshot = true
			job.Compacted = true
			return job.Drain
		}
		rig.SideBySide(t, fill(""), fill(", erase_within: 0"))
	})
}

// inheritedRules compares the rules that a copy inherits with the same rules that name it.
func (s scenarios) inheritedRules(t *testing.T) {
	source := rig.Load(t, rig.WithGTIDs, rig.Copied, rig.Rows)
	var stored [2]float64
	run := func(i int, table string) func(*testing.T) rig.Result {
		job := s.job(source, rig.Binlogmq{Sink: `columns: [{table: "` + table + `", exclude: [note]}], filters: [{table: "` + table + `", where: "id > 0"}]`})
		return func(t *testing.T) rig.Result {
			result := job.Drain(t)
			stored[i] = result[rig.Stored]
			return result
		}
	}
	rig.SideBySide(t, run(0, "bench.original"), run(1, "bench.*"))
	if math.Abs(stored[0]/stored[1]-1) > 0.05 {
		t.Errorf("the copy has not inherited the rules: a row takes %.0f bytes instead of %.0f", stored[0], stored[1])
	}
}

// watchDashboard makes the requests of an open dashboard and of Prometheus,
// more often than they do.
func watchDashboard(ctx context.Context, j *rig.Job) error {
	for {
		for _, path := range []string{"/api/history", "/api/status", "/metrics"} {
			if _, err := j.Get(path); err != nil {
				return err
			}
		}
		select {
		case <-time.After(time.Second):
		case <-ctx.Done():
			return nil
		}
	}
}
