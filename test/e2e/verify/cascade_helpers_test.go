//go:build integration || bench

package verify

import (
	"io/fs"
	"path/filepath"
	"slices"
	"strconv"
	"time"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/test/process"
)

// startMirrors runs sinks with a temporary directory until their tables have been proven equal.
func (p *pipeline) startMirrors(temp string, sinks ...string) {
	p.t.Helper()
	p.child = process.StartWith(p.t, p.configure("snapshot", sinks...), process.Options{Env: []string{"TMPDIR=" + temp}})
	p.child.AwaitReady()
	p.awaitProofs()
}

// awaitProofs waits until all tables are equal, and returns when each was last compared in full.
func (p *pipeline) awaitProofs() map[string]time.Time {
	p.t.Helper()
	report, _ := p.child.Report()
	p.catchUp(len(report.Destinations[0].Sinks))
	return p.awaitEqualTables()
}

// awaitEqualTables is awaitProofs for sinks that have caught up.
func (p *pipeline) awaitEqualTables() map[string]time.Time {
	p.t.Helper()
	proofs := map[string]time.Time{}
	p.child.Await("equal tables", patience, func(r *admin.Report) bool {
		return !slices.ContainsFunc(r.Destinations[0].Sinks, func(s admin.Sink) bool {
			n := s.Notes()
			for _, table := range n.Checked {
				proofs[s.Name+"/"+table.Table] = table.Equal
			}
			return slices.ContainsFunc(n.Tables, func(table admin.TableState) bool {
				if table.State == admin.TableNeedsApproval || table.State == admin.TableCannotConverge {
					p.t.Fatalf("sink %s: %+v", s.Name, table)
				}
				return table.State != admin.TableEqual
			}) || len(n.Tables) == 0 || len(n.Drift) > 0
		})
	})
	return proofs
}

// cascadeByKey runs statements whose cascades must be repaired without a full comparison.
func (p *pipeline) cascadeByKey(statements ...string) {
	p.t.Helper()
	before := p.awaitProofs()
	p.exec(statements...)
	for table, at := range p.awaitProofs() {
		if !at.Equal(before[table]) {
			p.t.Errorf("%.100q: %s was compared in full", statements, table)
		}
	}
}

// rowsRead counts the rows that the whole server has read.
func (p *pipeline) rowsRead() (rows int) {
	for _, row := range p.mysql.Query("SHOW GLOBAL STATUS LIKE 'Innodb_rows_read'") {
		rows, _ = strconv.Atoi(row[1])
	}
	return rows
}

// filesIn returns the sizes of the files under a directory that may be changing.
func filesIn(dir string) map[string]int64 {
	sizes := map[string]int64{}
	_ = filepath.Walk(dir, func(path string, info fs.FileInfo, err error) error {
		if err == nil && !info.IsDir() {
			sizes[path] = info.Size()
		}
		return nil
	})
	return sizes
}
