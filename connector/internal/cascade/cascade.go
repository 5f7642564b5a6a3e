// Package cascade finds the captured tables that foreign key actions change. InnoDB
// applies those actions without logging the rows.
//
// It uses the server's current foreign keys, not those at the reader's position.
package cascade

import (
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/binlogmq/binlogmq/connector/binlog"
	"github.com/binlogmq/binlogmq/connector/ddl"
	"github.com/binlogmq/binlogmq/connector/internal/catalog"
	"github.com/binlogmq/binlogmq/connector/internal/source"
	"github.com/binlogmq/binlogmq/event"
)

const (
	maxStale   = 10_000           // beyond it, all foreign keys are read again (I9)
	retryDelay = 30 * time.Second // after a lookup that the server refused or delayed
)

// Graph caches the foreign keys of the captured databases and of their ancestors. It
// is safe for concurrent use. The zero value is ready.
type Graph struct {
	mu       sync.Mutex
	server   string                            // the UUID of the one that was read; "" if none was
	byChild  map[ddl.Name][]catalog.ForeignKey // tables without any may be absent
	byParent map[ddl.Name][]catalog.ForeignKey
	stale    map[ddl.Name]bool
	retryAt  time.Time
}

// Changed makes the graph read the tables of a DDL statement again. inScope reports
// whether a database may have captured tables.
func (g *Graph) Changed(s *event.Statement, inScope func(schema string) bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if !s.Whole || len(g.stale) > maxStale {
		g.server = ""
	}
	for _, c := range s.Changes {
		if g.server == "" || c.Object != event.ObjectTable || c.Action == event.ActionTruncate {
			continue
		}
		for _, n := range []ddl.Name{{Schema: c.Schema, Table: c.Name}, {Schema: c.Old.Schema, Table: c.Old.Name}} {
			if n.Table != "" && (inScope(n.Schema) || len(g.byParent[n]) > 0) {
				g.stale[n] = true
			}
			for _, key := range g.byParent[n] { // they follow a renamed parent or column
				g.stale[key.Child] = true
			}
		}
	}
}

// Source is the server that a reader is connected to.
type Source struct {
	Server   *source.Server
	Catalog  *catalog.Catalog
	Captured func(schema, table string) bool
}

// Of returns the effects of changing the rows of a table, or nil if there are none.
// Only a lost connection is an error, because drift reports must not stop the stream.
func (g *Graph) Of(src Source, parent ddl.Name) (all *binlog.Cascades, err error) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if (g.server != src.Server.UUID || len(g.stale) > 0) && time.Now().After(g.retryAt) {
		err = src.Catalog.WithSession(func(s *source.Session) error { return g.refresh(src, s) })
		if source.ErrorCode(err) != 0 {
			err, g.retryAt = nil, time.Now().Add(retryDelay)
		}
	}
	parent = src.Server.Dialect().Fold(parent)
	if err != nil || len(g.byParent[parent]) == 0 {
		return nil, err
	}
	if all = g.effects(src, parent); len(all.OnUpdate) == 0 {
		return all, nil
	}
	err = src.Catalog.WithSession(func(s *source.Session) error {
		positions, err := src.Catalog.ColumnPositions(s, parent)
		for i := range all.OnUpdate {
			all.OnUpdate[i].Position = positions[all.OnUpdate[i].Column] - 1
		}
		return err
	})
	if source.ErrorCode(err) != 0 {
		err = nil
	}
	return all, err
}

func (g *Graph) refresh(src Source, s *source.Session) error {
	if g.server != src.Server.UUID {
		children, err := src.Catalog.Children(s)
		if err != nil {
			return err
		}
		g.server, g.byChild, g.stale = src.Server.UUID, map[ddl.Name][]catalog.ForeignKey{}, map[ddl.Name]bool{}
		for _, n := range children {
			g.stale[n] = true
		}
	}
	defer g.index()
	for read := map[ddl.Name]bool{}; len(g.stale) > 0; {
		for n := range g.stale {
			keys, err := src.Catalog.ForeignKeys(s, n)
			if err != nil {
				return err
			}
			delete(g.stale, n)
			if g.byChild[n], read[n] = keys, true; len(keys) == 0 {
				delete(g.byChild, n)
			}
			for _, key := range keys { // an ancestor may be in another database
				if !src.Captured(key.Parent.Schema, key.Parent.Table) && !read[key.Parent] && g.byChild[key.Parent] == nil {
					g.stale[key.Parent] = true
				}
			}
		}
	}
	return nil
}

func (g *Graph) index() {
	g.byParent = map[ddl.Name][]catalog.ForeignKey{}
	for _, keys := range g.byChild {
		for _, key := range keys {
			g.byParent[key.Parent] = append(g.byParent[key.Parent], key)
		}
	}
}

// change is a delete from a table, or with a column an update of it.
type change struct {
	table  ddl.Name
	column string
}

func (g *Graph) effects(src Source, parent ddl.Name) *binlog.Cascades {
	drift := func(first change, detail string) (all []event.Drift) {
		for _, n := range g.reach(first) {
			if src.Captured(n.Schema, n.Table) {
				all = append(all, event.Drift{Schema: n.Schema, Table: n.Table, Caseless: src.Server.Caseless(), Cause: event.DriftCascade, Detail: detail})
			}
		}
		return all
	}
	all := &binlog.Cascades{OnDelete: drift(change{table: parent}, "a delete from "+parent.String())}
	referenced := map[string]bool{}
	for _, key := range g.byParent[parent] {
		for _, column := range key.ParentColumns {
			referenced[column] = true
		}
	}
	for _, column := range slices.Sorted(maps.Keys(referenced)) {
		if list := drift(change{parent, column}, "an update of "+parent.String()+"."+column); len(list) > 0 {
			all.OnUpdate = append(all.OnUpdate, binlog.KeyCascade{Column: column, Position: -1, Drift: list})
		}
	}
	return all
}

// reach returns the tables that a change affects, through any number of levels.
func (g *Graph) reach(first change) (tables []ddl.Name) {
	seen, listed := map[change]bool{first: true}, map[ddl.Name]bool{}
	for todo := []change{first}; len(todo) > 0; todo = todo[1:] {
		for _, key := range g.byParent[todo[0].table] {
			for _, next := range consequences(&key, todo[0].column) {
				if !listed[next.table] {
					listed[next.table], tables = true, append(tables, next.table)
				}
				if !seen[next] {
					seen[next], todo = true, append(todo, next)
				}
			}
		}
	}
	return tables
}

// consequences returns the changes of a child after a delete or an update of its parent.
func consequences(key *catalog.ForeignKey, column string) (all []change) {
	action, i := key.OnDelete, slices.Index(key.ParentColumns, column)
	if column != "" {
		action = key.OnUpdate
	}
	switch {
	case action == "" || column != "" && i < 0:
	case action == catalog.SetNull:
		for _, c := range key.Columns {
			all = append(all, change{key.Child, c})
		}
	case column == "":
		all = []change{{table: key.Child}}
	default:
		all = []change{{key.Child, key.Columns[i]}}
	}
	return all
}
