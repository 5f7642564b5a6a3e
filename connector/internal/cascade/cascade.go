// Package cascade finds the captured tables that foreign key actions change. InnoDB
// applies those actions without logging the rows.
//
// It uses the server's current foreign keys, not those at the reader's position. It lists
// them per database. Where the server hides their rules, a key has no actions until a change
// of an ancestor needs them. Such keys only widen the tables that count as related.
//
// If a lookup fails, any table may be a parent of that table. Until a retry succeeds, every
// update and delete is therefore drift for it and its descendants. That also keeps I17: the
// record is saved before a cursor passes the event.
package cascade

import (
	"cmp"
	"maps"
	"regexp"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/binlogmq/binlogmq/connector/binlog"
	"github.com/binlogmq/binlogmq/connector/internal/catalog"
	"github.com/binlogmq/binlogmq/connector/internal/source"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/foreignkey"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

const (
	maxStale   = 10_000           // beyond it, all foreign keys are read again (I9)
	retryDelay = 30 * time.Second // after a lookup that the server refused or delayed
)

// Graph caches the foreign keys of the captured databases and of their ancestors. It
// is safe for concurrent use. The zero value is ready.
type Graph struct {
	// Reloads counts the times that earlier answers became outdated without a statement.
	Reloads atomic.Int64

	// RetryDelay replaces retryDelay in tests.
	RetryDelay time.Duration

	mu      sync.Mutex
	server  string                              // the UUID of the one that was read; "" if none was
	byChild map[tablename.Name][]foreignkey.Key // tables without any may be absent
	keys    *foreignkey.Graph                   // those of byChild
	stale   map[tablename.Name]bool
	dropped map[tablename.Name]bool  // those of byChild that were dropped since they were read
	failed  map[tablename.Name]error // their keys are unknown until retryAt
	retryAt time.Time
	denied  map[tablename.Name]Denial
	grants  string // the account's, if known

	unindexed bool // keys is outdated

	// latest lets all answers from one listing share keys, because cascades are repaired in
	// one batch per graph.
	latest *atomic.Pointer[foreignkey.Graph]

	// assumed has the drift of the parents whose keys were read by their current column positions.
	assumed map[tablename.Name][]event.Drift
}

// Changed makes the graph read the tables of a DDL statement again. inScope reports
// whether a database may have captured tables. It returns the earlier cascades whose parent
// keys are now in doubt, because the statement may have moved their columns.
func (g *Graph) Changed(s *event.Statement, inScope func(schema string) bool) (doubtful []event.Drift) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if !s.Whole || len(g.stale) > maxStale {
		g.server = ""
		clear(g.stale)
	}
	for _, c := range s.Changes {
		for _, n := range []tablename.Name{c.Target(), c.Old} {
			name := n.Fold(s.Caseless)
			doubtful = append(doubtful, g.assumed[name]...)
			delete(g.assumed, name)
		}
		if removes(&c) {
			g.noteDropped(&c)
		}
		if c.Object != event.ObjectTable || c.Action == event.ActionTruncate {
			continue
		}
		for _, n := range []tablename.Name{c.Target(), c.Old} {
			if n.Table != "" && (inScope(n.Schema) || len(g.referring(n)) > 0) {
				g.markStale(n) // also before a listing, which does not wait for the statement to end
			}
			for _, key := range g.referring(n) { // they follow a renamed parent or column
				g.markStale(key.Child)
			}
		}
	}
	return doubtful
}

// removes reports whether a change drops a table or a database.
func removes(c *event.Change) bool {
	return (c.Action == event.ActionDrop || c.Replaces) && (c.Object == event.ObjectTable || c.Object == event.ObjectDatabase)
}

// tablesOf returns the keys of a map that a change of a table or a database is about.
func tablesOf[V any](c *event.Change, all map[tablename.Name]V) (tables []tablename.Name) {
	if c.Object == event.ObjectTable {
		return []tablename.Name{c.Target()}
	}
	for n := range all {
		if n.Schema == c.Schema {
			tables = append(tables, n)
		}
	}
	return tables
}

func (g *Graph) noteDropped(c *event.Change) {
	for _, n := range tablesOf(c, g.byChild) {
		if g.byChild[n] != nil {
			g.dropped[n] = true
			g.markStale(n)
		}
	}
}

// dropsConstraint may also match a comment or a CHECK constraint, which only costs a comparison.
var dropsConstraint = regexp.MustCompile(`(?i)\bDROP\s+(FOREIGN\s+KEY|CONSTRAINT)\b`)

// Obscured returns the tables whose cascades before a statement may have gone unnoticed. During
// a backlog, the graph already lacks the keys that the statement drops, also with their table,
// or has a parent's new name. Call it after Changed.
func (g *Graph) Obscured(s *event.Statement, sql []byte) (tables []tablename.Name) {
	g.mu.Lock()
	defer g.mu.Unlock()
	for _, c := range s.Changes {
		switch table := c.Target().Fold(s.Caseless); {
		case g.keys == nil: // no row has been read
		case removes(&c):
			for _, parent := range tablesOf(&c, g.keys.ByParent) {
				tables = append(tables, g.keys.Subtree(parent)[1:]...)
			}
		case c.Object != event.ObjectTable:
		case dropsConstraint.Match(sql):
			tables = append(tables, g.keys.Subtree(table)...)
		case c.Action == event.ActionRename:
			tables = append(tables, g.keys.Subtree(table)[1:]...)
		}
	}
	return slices.DeleteFunc(tables, func(t tablename.Name) bool { return g.dropped[t] })
}

func (g *Graph) assume(parent tablename.Name, all *binlog.Cascades) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.assumed == nil {
		g.assumed = map[tablename.Name][]event.Drift{}
	}
	drift := slices.Clone(all.OnDelete)
	for _, key := range all.OnUpdate {
		drift = append(drift, key.Drift...)
	}
	g.assumed[parent] = drift
}

// Denial is a table whose foreign keys the account cannot read.
type Denial struct {
	Table    tablename.Name
	Readable bool // some of its columns are
	IsParent bool // it has captured descendants; set only for Source.Denied
}

// Grant returns the statement that ends the denial. Any privilege on the whole table allows SHOW
// CREATE TABLE, and SHOW VIEW gives no access to columns.
func (d Denial) Grant(account string) string {
	if d.Readable {
		return grant("SHOW VIEW", d.Table, account)
	}
	return grant("SELECT", d.Table, account)
}

// Source is the server that a reader is connected to.
type Source struct {
	Server   *source.Server
	Catalog  *catalog.Catalog
	Captured func(tablename.Name) bool
	Denied   func(*source.SQLSession, Denial)      // receives those that concern captured tables
	Failed   func(table tablename.Name, err error) // may be nil; the empty name stands for all tables
}

// Read returns the foreign keys of the captured databases and of their ancestors.
func Read(src Source, s *source.SQLSession) (*foreignkey.Graph, error) {
	var g Graph
	if err := g.refresh(src, s); err != nil {
		return nil, err
	}
	var parents []tablename.Name
	for parent := range g.keys.ByParent {
		parents = append(parents, parent)
	}
	err := g.resolve(src, s, parents)
	return g.keys, cmp.Or(err, g.failure())
}

// Of returns the effects of changing the rows of a table, or nil if there are none.
// Only a lost connection is an error, because drift reports must not stop the stream.
func (g *Graph) Of(src Source, parent tablename.Name) (*binlog.Cascades, error) {
	g.mu.Lock()
	defer g.mu.Unlock()
	parent = src.Server.Dialect().Fold(parent)
	if err := g.update(src, src.Catalog.WithSession, parent); err != nil {
		return nil, err
	}
	all, err := g.known(src, parent)
	if unknown := g.unknownDrift(src); len(unknown) > 0 {
		all = cmp.Or(all, new(binlog.Cascades))
		all.OnDelete = append(all.OnDelete, unknown...)
		all.OnUpdate = append(all.OnUpdate, binlog.KeyCascade{Position: -1, Drift: unknown})
	}
	return all, err
}

// known is Of for the keys that have been read.
func (g *Graph) known(src Source, parent tablename.Name) (*binlog.Cascades, error) {
	if len(g.referring(parent)) == 0 {
		return nil, nil
	}
	reader := &parentReader{graph: g.latest, table: parent}
	all := g.effects(src, parent)
	all.Parents = reader.read
	reader.onAssume = sync.OnceFunc(func() { g.assume(parent, all) })
	if len(all.OnUpdate) == 0 && src.Captured(parent) {
		return all, nil
	}
	err := src.Catalog.WithSession(func(s *source.SQLSession) (err error) {
		reader.positions, err = src.Catalog.ColumnPositions(s, parent)
		for i := range all.OnUpdate {
			all.OnUpdate[i].Position = reader.positions[all.OnUpdate[i].Column] - 1
		}
		return err
	})
	if source.ErrorCode(err) != 0 { // without positions, each cascade costs a full comparison
		g.retryLater()
		return all, nil
	}
	return all, err
}

// UnreadableAncestors returns the captured tables that a cascade can reach unseen, each with
// the denial of an ancestor, or else its own. grants is a text that changes with
// the account's privileges, and with them the keys that it sees.
func (g *Graph) UnreadableAncestors(src Source, s *source.SQLSession, grants string) (map[tablename.Name]Denial, error) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.grants != "" && g.grants != grants {
		g.server = ""
		g.Reloads.Add(1)
	}
	g.grants = grants
	if err := g.update(src, func(lookup func(*source.SQLSession) error) error { return lookup(s) }, sortedNames(g.denied)...); err != nil {
		return nil, err
	}
	ancestors := map[tablename.Name]Denial{}
	for _, n := range sortedNames(g.denied) {
		if _, found := ancestors[n]; !found && g.denied[n].Readable && src.Captured(n) {
			ancestors[n] = g.denied[n]
		}
		for _, t := range g.keys.Subtree(n)[1:] {
			if src.Captured(t) {
				ancestors[t] = g.denied[n]
			}
		}
	}
	return ancestors, nil
}

// referring returns the foreign keys that refer to a table.
func (g *Graph) referring(parent tablename.Name) []*foreignkey.Key {
	if g.keys == nil {
		return nil
	}
	return g.keys.ByParent[parent]
}

func (g *Graph) effects(src Source, parent tablename.Name) *binlog.Cascades {
	drift := func(column, detail string) (all []event.Drift) {
		for _, effect := range g.keys.Effects(parent, column) {
			if n := effect.Table; src.Captured(n) {
				all = append(all, event.Drift{Schema: n.Schema, Table: n.Table, Caseless: src.Server.Caseless(),
					Cause: event.DriftCascade, Detail: detail, Columns: effect.Columns})
			}
		}
		return all
	}
	all := &binlog.Cascades{OnDelete: drift("", "a delete from "+parent.String())}
	referenced := map[string]bool{}
	for _, key := range g.referring(parent) {
		for _, column := range key.ParentColumns {
			referenced[column] = true
		}
	}
	for _, column := range slices.Sorted(maps.Keys(referenced)) {
		if list := drift(column, "an update of "+parent.String()+"."+column); len(list) > 0 {
			all.OnUpdate = append(all.OnUpdate, binlog.KeyCascade{Column: column, Position: -1, Drift: list})
		}
	}
	return all
}
