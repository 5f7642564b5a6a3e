package tableread

import (
	"context"
	"maps"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/go-mysql-org/go-mysql/mysql"

	"github.com/binlogmq/binlogmq/connector/snapshot"
	mysqldial "github.com/binlogmq/binlogmq/internal/lib/dial/mysql"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

// definitionLifetime bounds how long DDL that bypasses the binlog goes unnoticed.
const definitionLifetime = time.Minute

// Definitions has the definitions of tables, which it loads per database. Its owner must notice
// DDL: either it evicts the tables that the stream alters, or it loads them again after a read.
type Definitions map[tablename.Name]*Definition

// Describe loads definitions with a few queries for each database. It omits the tables that need
// queries of their own; see SQLSession.DefineAll.
func (r *Reader) Describe(ctx context.Context, names []tablename.Name) (defs Definitions, err error) {
	err = r.use(ctx, "", func(l *link) error {
		defs, err = l.defineAll(ctx, names)
		return err
	})
	return defs, err
}

func (l *link) defineAll(ctx context.Context, names []tablename.Name) (Definitions, error) {
	if err := l.forMetadata(ctx); err != nil {
		return nil, err
	}
	tables, err := l.DefineAll(ctx, slices.Concat(byDatabase(names)...))
	if err != nil {
		return nil, err
	}
	return l.describeKeys(ctx, tables)
}

// Of returns the value for Query.Definition.
func (d Definitions) Of(name tablename.Name) *Definition {
	if def := d[name]; def != nil && time.Since(def.Loaded) < definitionLifetime {
		return def
	}
	return nil
}

// Evict forgets the tables that DDL may have changed.
func (d Definitions) Evict(changed func(tablename.Name) bool) {
	maps.DeleteFunc(d, func(name tablename.Name, _ *Definition) bool { return changed(name) })
}

// Expect makes the first query for any of some tables load the definitions of all. They count as
// loaded now, so that DDL during that load evicts them too.
func (d Definitions) Expect(names []tablename.Name) {
	expected := &Definition{Loaded: time.Now(), group: &group{names: names}}
	for _, name := range names {
		d[name] = expected
	}
}

// group is the tables of one call of Expect.
type group struct {
	names  []tablename.Name
	once   sync.Once
	loaded Definitions
}

// definition returns nil if the table needs queries of its own, as all do after an error.
func (g *group) definition(ctx context.Context, l *link, name tablename.Name) (_ *Definition, err error) {
	g.once.Do(func() { g.loaded, err = l.defineAll(ctx, g.names) })
	return g.loaded[name], err
}

var nextAutoIncrement = regexp.MustCompile(` AUTO_INCREMENT=\d+`)

// Outline returns a text that changes with a table's definition, for the price of one statement.
// It is "" if the source does not show one, as to an account with column grants.
func (r *Reader) Outline(ctx context.Context, name tablename.Name) (text string, err error) {
	err = r.use(ctx, "", func(l *link) (err error) {
		if !strings.HasPrefix(l.settings, snapshot.Session) { // the text and the wait for a lock depend on them
			if err := l.apply(ctx, l.rowSettings(LockWait, 0)); err != nil {
				return err
			}
		}
		text, err = queryValue(ctx, l, "SHOW CREATE TABLE "+name.Quoted())
		if !l.broken && mysqldial.ServerCode(err) != mysql.ER_LOCK_WAIT_TIMEOUT {
			return nil // loading the definition reports a refusal
		}
		return err
	})
	return nextAutoIncrement.ReplaceAllString(text, ""), err
}
