package binlog

import (
	"maps"
	"strings"

	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

// maxTracked bounds each map of an objectTracker. At the limit, an arbitrary
// entry is evicted.
const maxTracked = 1 << 16

// objectTracker follows the objects that affect the meaning of later statements
// and that a replication account cannot query.
type objectTracker struct {
	temporary map[temporaryTable]bool
	triggers  map[tablename.Name]tablename.Name // the table of each trigger
	created   map[tablename.Name]bool           // base tables whose creation was read, so that all their triggers are known
	since     place                             // start of the first transaction read
	recovered bool                              // Options.Lookback has run
}

func putBounded[K comparable, V any](m *map[K]V, key K, value V) {
	if *m == nil {
		*m = map[K]V{}
	}
	if len(*m) >= maxTracked {
		for old := range *m {
			delete(*m, old)
			break
		}
	}
	(*m)[key] = value
}

// recoverObjects adds the objects that were created before the Machine started,
// so that a restart does not change the meaning of a statement.
func (sr *statementReader) recoverObjects() error {
	o := &sr.objects
	if o.recovered || sr.opt.Lookback == nil {
		return nil
	}
	scanner := NewMachine(Options{
		Destination: sr.opt.Destination, Server: sr.opt.Server, Charsets: sr.opt.Charsets, Scan: true, Skim: true, OnLarge: sr.opt.OnLarge,
		Match: func(string, string) bool { return false }, Emit: func(*event.Event) error { return nil },
	})
	defer scanner.Close()
	until := event.Position{File: sr.at.file, Offset: sr.at.pos}
	err := sr.opt.Lookback(event.Position{File: o.since.file, Offset: o.since.offset}, until, func(r *Raw) (bool, error) {
		start, err := scanner.at.advance(r)
		if err != nil {
			return false, err
		}
		// The event that ends at until is the current statement. Leave it out.
		if at := (event.Position{File: scanner.at.file, Offset: scanner.at.pos}); at.Reached(&until) {
			found := &scanner.statements.objects
			o.temporary, o.triggers, o.created = found.temporary, found.triggers, found.created
			return true, nil
		}
		return false, scanner.step(r, start, scanner.at.pos)
	})
	o.recovered = err == nil
	return err
}

func (o *objectTracker) trackTriggers(about *event.Statement) {
	for i := range about.Changes {
		c := &about.Changes[i]
		name := c.Target()
		switch {
		case c.Object == event.ObjectTrigger && c.Action == event.ActionCreate:
			// A trigger and its table are always in the same database.
			putBounded(&o.triggers, name, tablename.Name{Schema: c.Schema, Table: c.On.Table})
		case c.Object == event.ObjectTrigger:
			delete(o.triggers, name)
		case c.Action == event.ActionDrop:
			maps.DeleteFunc(o.triggers, func(_, table tablename.Name) bool {
				return c.Object == event.ObjectTable && table == name || c.Object == event.ObjectDatabase && table.Schema == c.Schema
			})
		case c.Action == event.ActionRename:
			for trigger, table := range o.triggers {
				if table == c.Old {
					o.triggers[trigger] = name
				}
			}
		}
	}
}

// trackCreated follows tables from their creation. The server also logs a CREATE TABLE IF NOT
// EXISTS that does nothing, so that proves nothing.
func (o *objectTracker) trackCreated(about *event.Statement, text []byte, mode uint64) {
	if !about.Whole || len(o.triggers) >= maxTracked { // a trigger may go unnoticed
		clear(o.created)
		return
	}
	for _, c := range about.Changes {
		name := tablename.Name{Schema: strings.Clone(c.Schema), Table: strings.Clone(c.Name)} // without the statement's text
		switch {
		case c.Object == event.ObjectDatabase && c.Action == event.ActionDrop:
			maps.DeleteFunc(o.created, func(table tablename.Name, _ bool) bool { return table.Schema == c.Schema })
		case c.Object != event.ObjectTable:
		case c.Action == event.ActionDrop:
			delete(o.created, name)
		case c.Action == event.ActionRename && o.created[c.Old], c.Action == event.ActionCreate && !createsIfAbsent(text, mode):
			delete(o.created, c.Old)
			putBounded(&o.created, name, true)
		}
	}
}

func createsIfAbsent(text []byte, mode uint64) bool {
	l := names{Rest: text, Mode: mode}
	l.next()
	l.skipTo("TABLE")
	l.next()
	return l.word() == "IF"
}

func (o *objectTracker) hasTrigger(table tablename.Name) bool {
	for _, t := range o.triggers {
		if t == table {
			return true
		}
	}
	return false
}
