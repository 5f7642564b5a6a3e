package cascade

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"sync/atomic"
	"time"

	"github.com/binlogmq/binlogmq/connector/internal/catalog"
	"github.com/binlogmq/binlogmq/connector/internal/source"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/foreignkey"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

// maxReported bounds the calls of Source.Failed for each attempt.
const maxReported = 3

// allTables is the entry of Graph.failed for a failure that may concern any table.
var allTables tablename.Name

// update reads what is outdated, and the rules of all keys through which changes of the parents
// can cascade. It notes the server's errors in g.failed, and returns only other errors.
func (g *Graph) update(src Source, withSession func(func(*source.SQLSession) error) error, parents ...tablename.Name) error {
	if !time.Now().Before(g.retryAt) {
		for n := range g.failed {
			if n != allTables {
				g.markStale(n)
			}
		}
		clear(g.failed)
	}
	current := g.server == src.Server.UUID && len(g.stale) == 0 && len(g.unresolved(parents...)) == 0
	if current || g.failed[allTables] != nil {
		return nil
	}
	err := withSession(func(s *source.SQLSession) error {
		if err := g.refresh(src, s); err != nil {
			return err
		}
		return g.resolve(src, s, parents)
	})
	if source.ErrorCode(err) == 0 {
		return err
	}
	unknown := []tablename.Name{allTables}
	if g.server == src.Server.UUID {
		unknown = sortedNames(g.stale)
		unknown = append(unknown, g.unresolved(parents...)...)
	}
	for _, n := range unknown {
		g.fail(src, n, err)
	}
	return nil
}

// fail notes that the keys of a table are unknown.
func (g *Graph) fail(src Source, table tablename.Name, err error) {
	if len(g.failed) == 0 {
		g.failed = map[tablename.Name]error{}
	}
	g.failed[table] = err
	delete(g.stale, table)
	g.retryLater()
	if src.Failed != nil && len(g.failed) <= maxReported {
		src.Failed(table, err)
	}
}

// retryLater makes the readers discard their answers once a lookup may be repeated.
func (g *Graph) retryLater() {
	if now := time.Now(); !now.Before(g.retryAt) {
		delay := cmp.Or(g.RetryDelay, retryDelay)
		g.retryAt = now.Add(delay)
		time.AfterFunc(delay, func() { g.Reloads.Add(1) })
	}
}

// failure returns the error of a failed lookup, if there is one.
func (g *Graph) failure() error {
	if len(g.failed) == 0 {
		return nil
	}
	first := sortedNames(g.failed)[0]
	return fmt.Errorf("cannot read the foreign keys of %s (unread tables: %d): %w", first, len(g.failed), g.failed[first])
}

// unknownDrift returns the drift of any update or delete while keys are unknown.
func (g *Graph) unknownDrift(src Source) (all []event.Drift) {
	drift := event.Drift{Caseless: src.Server.Caseless(), Cause: event.DriftCascade, Detail: "foreign keys could not be read", RepairOnly: true}
	if g.failed[allTables] != nil {
		return []event.Drift{drift}
	}
	for _, t := range g.keys.Subtrees(sortedNames(g.failed)) {
		if src.Captured(t) {
			drift.Schema, drift.Table = t.Schema, t.Table
			all = append(all, drift)
		}
	}
	return all
}

// refresh lists the references of a new server, and reads the stale tables.
func (g *Graph) refresh(src Source, s *source.SQLSession) error {
	if g.server != src.Server.UUID || g.keys == nil {
		if err := g.list(src, s); err != nil {
			return err
		}
	}
	defer g.index()
	var denied []tablename.Name
	for read := map[tablename.Name]bool{}; len(g.stale) > 0; {
		tables := sortedNames(g.stale)
		if err := g.read(src, s, tables); err != nil {
			return err
		}
		for _, n := range tables {
			read[n] = true
		}
		for _, n := range tables {
			g.markParents(n, func(parent tablename.Name) bool { return read[parent] })
			if g.denied[n] != (Denial{}) {
				denied = append(denied, n)
			}
		}
	}
	g.index()
	if err := g.resolve(src, s, denied); err != nil {
		return err
	}
	g.reportDenied(src, s, denied)
	return nil
}

// list replaces all keys, and marks the tables as stale that the listing does not cover.
func (g *Graph) list(src Source, s *source.SQLSession) error {
	byChild, covers, err := src.Catalog.References(s)
	if err != nil {
		return err
	}
	g.server = src.Server.UUID
	g.byChild = byChild
	g.denied = map[tablename.Name]Denial{}
	g.dropped = map[tablename.Name]bool{}
	g.latest = new(atomic.Pointer[foreignkey.Graph])
	g.unindexed = true
	for n := range byChild {
		if !covers(n) {
			g.markStale(n)
		}
		g.markParents(n, covers)
	}
	return nil
}

// markParents marks unknown parents as stale. They may be in another database, or hidden
// from the account.
func (g *Graph) markParents(child tablename.Name, known func(tablename.Name) bool) {
	for _, key := range g.byChild[child] {
		if parent := key.Parent; g.byChild[parent] == nil && g.failed[parent] == nil && !known(parent) {
			g.markStale(parent)
		}
	}
}

func (g *Graph) markStale(table tablename.Name) {
	if g.stale == nil {
		g.stale = map[tablename.Name]bool{}
	}
	g.stale[table] = true
}

// resolve reads the missing rules of the parents' descendants, one level at a time.
func (g *Graph) resolve(src Source, s *source.SQLSession, parents []tablename.Name) error {
	for tables := g.unresolved(parents...); len(tables) > 0; tables = g.unresolved(parents...) {
		err := g.read(src, s, tables)
		g.index()
		if err != nil {
			return err
		}
	}
	return nil
}

// unresolved returns the nearest descendants whose rules have not been asked for.
func (g *Graph) unresolved(parents ...tablename.Name) []tablename.Name {
	seen := map[tablename.Name]bool{}
	tables := map[tablename.Name]bool{}
	for todo := slices.Clone(parents); len(todo) > 0; todo = todo[1:] {
		for _, key := range g.referring(todo[0]) {
			switch child := key.Child; {
			case g.failed[child] != nil: // unknownDrift covers all its descendants
			case !catalog.HasAction(key):
				tables[child] = true
			case !seen[child]:
				seen[child] = true
				todo = append(todo, child)
			}
		}
	}
	return sortedNames(tables)
}

// read replaces the keys of some tables. A table keeps its old keys if its lookup fails.
func (g *Graph) read(src Source, s *source.SQLSession, tables []tablename.Name) error {
	return src.Catalog.ForeignKeys(s, tables, func(n tablename.Name, keys []foreignkey.Key, err error) {
		delete(g.stale, n)
		switch {
		case source.Denied(err):
			g.denied[n] = Denial{Table: n}
		case errors.Is(err, catalog.ErrKeysHidden):
			g.denied[n] = Denial{Table: n, Readable: true}
		case err == nil, source.Refused(err): // the latter: it does not exist
			delete(g.denied, n)
		default:
			g.fail(src, n, err)
			return
		}
		delete(g.failed, n)
		delete(g.dropped, n)
		if !reflect.DeepEqual(keys, g.byChild[n]) {
			g.byChild[n] = keys
			g.unindexed = true
		}
		if len(keys) == 0 {
			delete(g.byChild, n)
		}
	})
}

// index updates g.keys if it is outdated. Most statements change no key, and indexing visits all.
func (g *Graph) index() {
	if !g.unindexed {
		return
	}
	var all []*foreignkey.Key
	for _, keys := range g.byChild {
		for i := range keys {
			all = append(all, &keys[i])
		}
	}
	g.keys = foreignkey.NewGraph(all)
	g.latest.Store(g.keys)
	g.unindexed = false
}

// reportDenied names the denials through which a cascade could reach a captured table unseen.
func (g *Graph) reportDenied(src Source, s *source.SQLSession, tables []tablename.Name) {
	for _, n := range tables {
		descendants := g.keys.Subtree(n)[1:]
		d := g.denied[n]
		d.IsParent = slices.ContainsFunc(descendants, src.Captured)
		published := d.Readable && src.Captured(n)
		if d.IsParent || published {
			src.Denied(s, d)
		}
	}
}

func sortedNames[V any](tables map[tablename.Name]V) []tablename.Name {
	return slices.SortedFunc(maps.Keys(tables), func(a, b tablename.Name) int { return cmp.Compare(a.String(), b.String()) })
}
