//go:build integration

package pipeline

import (
	"fmt"
	"path/filepath"
	"testing"
	"time"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/internal/testenv"
	"github.com/binlogmq/binlogmq/test/process"
)

// BenchmarkSnapshotState compares a snapshot with state in files and in the
// source, which syncs every commit. Run it with -benchtime 1x.
func BenchmarkSnapshotState(b *testing.B) {
	const rows = 1 << 18
	db := testenv.NewMySQL(b, "mysql", "--sync-binlog=1", "--innodb-flush-log-at-trx-commit=1")
	db.Exec("CREATE DATABASE shop")
	db.Exec("CREATE TABLE shop.t (id INT PRIMARY KEY, total DECIMAL(12,2), created DATETIME, email VARCHAR(80), note TEXT)")
	db.Exec("INSERT INTO shop.t (id) VALUES (1)")
	_, empty := db.LogEnd()
	for n := 1; n < rows; n *= 2 {
		db.Exec("INSERT INTO shop.t SELECT id + ?, RAND() * 1000, NOW() - INTERVAL id SECOND, CONCAT(MD5(RAND()), '@example.com'), "+
			"CONCAT('Please leave the parcel at the front desk. Tracking reference: ', SHA2(RAND(), 256)) FROM shop.t", n)
	}
	_, full := db.LogEnd()
	for _, name := range []string{"file", "mysql"} {
		b.Run(name, func(b *testing.B) {
			_, before := db.LogEnd()
			process.Binary(b)
			for b.Loop() {
				dir := b.TempDir()
				store := map[string]string{"file": fmt.Sprintf("directory: %q", dir), "mysql": fmt.Sprintf("address: %q, user: root, database: %s", db.Addr, testenv.Name(b))}
				p := process.Start(b, fmt.Sprintf(`
meta: { %s: { %s } }
destinations:
  - { name: shop, source: "mysql://root@%s/shop", start: snapshot, sinks: [{ name: out, file: { path: %q, sync: false } }] }
`, name, store[name], db.Addr, filepath.Join(b.TempDir(), "out")))
				awaitStreaming(p)
				start := time.Now()
				p.Await("all rows", patience, func(r *admin.Report) bool {
					sinks := r.Destinations[0].Sinks
					return len(sinks) > 0 && sinks[0].Rows >= rows
				})
				b.ReportMetric(rows/time.Since(start).Seconds(), "rows/s")
				time.Sleep(15 * time.Second) // for the deletion of the last chunks
				b.ReportMetric(float64(p.CPU().Microseconds())/rows, "CPU-µs/row")
				p.Stop()
			}
			_, after := db.LogEnd()
			b.ReportMetric(0, "ns/op")
			b.ReportMetric(float64(full-empty)/rows, "B/row")
			b.ReportMetric(float64(after-before)/rows/float64(b.N), "binlog-B/row")
		})
	}
}
