package state

import (
	"context"
	"slices"

	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/connector"
	"github.com/binlogmq/binlogmq/control/factory"
	"github.com/binlogmq/binlogmq/control/mirror/drift"
	"github.com/binlogmq/binlogmq/internal/lib/tablefilter"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

// Access is the part of a connector that knows the account's privileges.
type Access interface {
	Unreadable(ctx context.Context, known []tablename.Ref) ([]connector.UnreadableTable, error)
}

// FindDenied returns the tables of a sink that the account cannot read, or whose ancestor it
// cannot. The source hides them, so it takes their names from the log, the patterns and seen.
func (l *DriftLog) FindDenied(ctx context.Context, source Access, d *config.Destination, s *config.Sink, seen []drift.SinkTable) (map[drift.SinkTable]drift.Denial, error) {
	for _, patterns := range [][]string{d.Tables, s.Tables} {
		seen = slices.Concat(seen, namedTables(s.Name, patterns))
	}
	var known []tablename.Ref
	for _, t := range read(l, func() []drift.SinkTable { return l.ledger.MayExist(s.Name, seen) }) {
		known = append(known, tablename.Ref{Name: t.TableName()})
	}
	unreadable, err := source.Unreadable(ctx, known)
	published, denied := factory.MatchTables(factory.PublishedTables(d, s), WithoutOutboxes(s)), map[drift.SinkTable]drift.Denial{}
	for _, u := range unreadable {
		denial := drift.Denial{Problem: "the source's account cannot read the table", Fix: u.Grant}
		if u.Ancestor != "" {
			denial.Problem, denial.Parent = "a cascade could pass unseen through "+u.Ancestor+", which the source's account cannot read", true
		}
		if u.Ancestor == u.Name.String() {
			denial.Problem = "column grants hide its foreign keys, so only an audit finds what a cascade has changed"
			denial.OwnKeys = true
		}
		if published(u.Ref) {
			denied[drift.TableOf(s.Name, u.Name)] = denial
		}
	}
	return denied, err
}

// namedTables returns the tables that validated patterns name without wildcards.
func namedTables(sink string, patterns []string) (tables []drift.SinkTable) {
	f, err := tablefilter.New(patterns)
	if err != nil {
		return nil
	}
	for _, r := range f.Ranges() {
		if schema, table := r.Names(); schema != "" && table != "" && !r.IgnoresCase() {
			tables = append(tables, drift.SinkTable{Sink: sink, Schema: schema, Table: table})
		}
	}
	return tables
}
