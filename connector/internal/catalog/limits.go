package catalog

import (
	"fmt"
	"maps"

	"github.com/binlogmq/binlogmq/connector/binlog"
	"github.com/binlogmq/binlogmq/connector/ddl"
	"github.com/binlogmq/binlogmq/connector/internal/source"
	"github.com/binlogmq/binlogmq/connector/internal/tablepool"
	"github.com/binlogmq/binlogmq/connector/schema"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/internal/lib/tablefilter"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

const (
	// maxTables bounds the tables in the captured databases.
	maxTables = 300_000

	// entryBytes approximates a table's entry in the saved history, without its
	// name and definition.
	entryBytes = 48
)

// definitionSet collects definitions within the schema history's limits.
// Identical definitions count once. Tables that are not captured are kept while
// there is room, because online schema change tools rename them to captured names.
type definitionSet struct {
	all          map[tablename.Name]*ddl.Table
	pool         tablepool.Pool
	nameBytes    int
	captured     *tablefilter.Filter
	capturedOnly bool
	allDefaults  bool // no default is left to a later lookup
	canLogNames  bool // the server has binlog_row_metadata
}

func (k *Catalog) newDefinitionSet() *definitionSet {
	return &definitionSet{all: map[tablename.Name]*ddl.Table{}, captured: k.opt.Captured, canLogNames: k.sv.Vars["binlog_row_metadata"] != ""}
}

func (d *definitionSet) needs(n tablename.Name) bool {
	return n.Table == "" || d.captured.MatchName(n)
}

func (d *definitionSet) full() bool {
	return d.pool.Columns > tablepool.MaxColumns || d.pool.Bytes+d.nameBytes > tablepool.MaxBytes
}

func (d *definitionSet) add(n tablename.Name, t *ddl.Table) error {
	if d.capturedOnly && !d.needs(n) {
		t = tablepool.Omitted
	}
	if d.all[n] == nil {
		d.nameBytes += len(n.String()) + entryBytes
	}
	d.all[n] = d.pool.Intern(t)
	if d.full() && !d.capturedOnly {
		d.capturedOnly = true
		for n := range d.all {
			if !d.needs(n) {
				d.all[n] = tablepool.Omitted
			}
		}
		d.pool.Retain(maps.Values(d.all))
	}
	if d.full() {
		return d.tooLarge(fmt.Sprintf("the distinct definitions of the captured tables exceed %d columns or %d MiB", tablepool.MaxColumns, tablepool.MaxBytes>>20))
	}
	return nil
}

func (d *definitionSet) remove(match func(tablename.Name) bool) {
	for n := range d.all {
		if match(n) {
			delete(d.all, n)
			d.nameBytes -= len(n.String()) + entryBytes
		}
	}
	d.pool.Retain(maps.Values(d.all))
}

func (d *definitionSet) tooLarge(what string) error {
	remedy := "capture fewer tables, or split them over several pipelines"
	if d.canLogNames {
		remedy += ", or set binlog_row_metadata=FULL on the source"
	}
	return &binlog.StopError{Code: errcode.SchemaHistoryTooLarge, Problem: what, Fix: remedy, Err: schema.ErrTooLarge}
}

// CheckSize reads the definitions as a first start does. It returns a StopError
// that wraps schema.ErrTooLarge if they do not fit the history.
func (k *Catalog) CheckSize() error {
	return k.WithSession(func(s *source.SQLSession) error {
		_, err := k.Read(s, k.opt.Captured.MatchSchema, nil)
		return err
	})
}
