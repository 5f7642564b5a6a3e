package snapshotter

import (
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/binlogmq/binlogmq/connector/ddl"
	"github.com/binlogmq/binlogmq/connector/internal/tableread"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
	"github.com/binlogmq/binlogmq/test/testenv"
)

// stock is a table of two columns.
func stock(t *testing.T, key ...int) *event.Table {
	t.Helper()
	tab := &event.Table{Schema: "shop", Name: "stock", Key: key, Columns: []event.Column{{Name: "id", Type: event.TypeLong}, {Name: "n", Type: event.TypeLong, Nullable: true}}}
	if err := tab.Compile(); err != nil {
		t.Fatal(err)
	}
	return tab
}

// image is a row image of the columns of these values.
func image(values ...uint32) []byte {
	b := []byte{0}
	for _, v := range values {
		b = binary.LittleEndian.AppendUint32(b, v)
	}
	return b
}

func rowEvent(tab *event.Table, op event.Op, im event.Images, images ...[]byte) *event.Event {
	n := len(images)
	if op == event.Update {
		n /= 2
	}
	var raw []byte
	for _, i := range images {
		raw = append(raw, i...)
	}
	return &event.Event{Kind: event.Rows, Op: op, Rows: uint32(n), Table: tab, Images: im, Raw: raw, Txn: &event.Txn{}}
}

// TestKeyWatch: of the rows of a chunk those are dropped that the stream touched while it was read, and all must be read again where that
// is not known (I4).
func TestKeyWatch(t *testing.T) {
	keyed, keyless := stock(t, 0), stock(t)
	all, id, num := []byte{3}, []byte{1}, []byte{2}
	statement := func(c ...event.Change) *event.Event {
		return &event.Event{Kind: event.DDL, Stmt: &event.Statement{Changes: c, Whole: true}, Txn: &event.Txn{}}
	}
	unread := func(table string) *event.Event {
		e := statement(event.Change{Action: event.ActionAlter, Object: event.ObjectTable, Schema: "shop", Name: table})
		e.Kind = event.Rows
		return e
	}
	elsewhere := stock(t, 0)
	elsewhere.Name = "other"
	capitals := stock(t, 0)
	capitals.Schema, capitals.Name = "Shop", "STOCK"
	const partly = "rows changed during the read and binlog_row_image is not FULL"
	tests := []struct {
		name     string
		events   []*event.Event
		caseless bool
		left     string // ids of 1, 2, 3 that are left
		again    string // why it must be read again
	}{
		{name: "nothing", left: "1 2 3"},
		{name: "insert", events: []*event.Event{rowEvent(keyed, event.Insert, event.Images{After: all}, image(2, 9))}, left: "1 3"},
		{name: "delete", events: []*event.Event{rowEvent(keyed, event.Delete, event.Images{Before: all}, image(1, 0), image(3, 0))}, left: "2"},
		{name: "update that moves a key", events: []*event.Event{rowEvent(keyed, event.Update, event.Images{Before: all, After: all}, image(9, 0), image(1, 0))}, left: "2 3"},
		{name: "minimal images", events: []*event.Event{rowEvent(keyed, event.Update, event.Images{Before: id, After: num}, image(2), image(7))}, left: "1 3"},
		{name: "minimal images of another row", events: []*event.Event{rowEvent(keyed, event.Update, event.Images{Before: id, After: num}, image(9), image(7))}, left: "1 2 3"},
		{name: "minimal images, then a whole one", events: []*event.Event{rowEvent(keyed, event.Update, event.Images{Before: id, After: id}, image(9), image(2)),
			rowEvent(keyed, event.Update, event.Images{Before: all, After: all}, image(2, 7), image(2, 8))}, left: "1 3"},
		{name: "minimal images, then deleted", events: []*event.Event{rowEvent(keyed, event.Update, event.Images{Before: id, After: id}, image(9), image(2)), rowEvent(keyed, event.Delete, event.Images{Before: id}, image(2))}, left: "1 3"},
		{name: "whole before image, after image without what is unchanged", events: []*event.Event{rowEvent(keyed, event.Update, event.Images{Before: all, After: num}, image(2, 6), image(7))}, left: "1 3"},
		{name: "insert without a column", events: []*event.Event{rowEvent(keyed, event.Insert, event.Images{After: id}, image(2))}, again: partly},
		{name: "minimal images that move a key", events: []*event.Event{rowEvent(keyed, event.Update, event.Images{Before: id, After: id}, image(2), image(3))}, again: partly},
		{name: "another table", events: []*event.Event{rowEvent(elsewhere, event.Insert, event.Images{After: all}, image(2, 9))}, left: "1 2 3"},
		{name: "capitals are another table", events: []*event.Event{rowEvent(capitals, event.Insert, event.Images{After: all}, image(2, 9))}, left: "1 2 3"},
		{name: "capitals", caseless: true, events: []*event.Event{rowEvent(capitals, event.Insert, event.Images{After: all}, image(2, 9))}, left: "1 3"},
		{name: "altered", events: []*event.Event{statement(event.Change{Action: event.ActionAlter, Object: event.ObjectTable, Schema: "shop", Name: "stock"})}, again: "a statement may have changed the table"},
		{name: "renamed away", events: []*event.Event{statement(event.Change{Action: event.ActionRename, Object: event.ObjectTable, Schema: "shop", Name: "x", Old: tablename.Name{Schema: "shop", Table: "stock"}})},
			again: "a statement may have changed the table"},
		{name: "database dropped", events: []*event.Event{statement(event.Change{Action: event.ActionDrop, Object: event.ObjectDatabase, Schema: "shop"})}, again: "a statement may have changed the table"},
		{name: "another one altered", events: []*event.Event{statement(event.Change{Action: event.ActionAlter, Object: event.ObjectTable, Schema: "shop", Name: "other"})}, left: "1 2 3"},
		{name: "a statement that nobody understands", events: []*event.Event{{Kind: event.DDL, Stmt: &event.Statement{}, Txn: &event.Txn{}}}, again: "a statement may have changed the table"},
		{name: "a transaction was skipped", events: []*event.Event{{Kind: event.Rows, Txn: &event.Txn{}}}, again: "row changes were skipped"},
		{name: "rows that cannot be read", events: []*event.Event{unread("stock")}, again: "row changes were skipped"},
		{name: "rows of another table that cannot be read", events: []*event.Event{unread("other")}, left: "1 2 3"},
		{name: "the binlog has no key", events: []*event.Event{rowEvent(keyless, event.Insert, event.Images{After: all}, image(7, 9))}, again: "the binlog and the table definition have different keys"},
		{name: "damaged", events: []*event.Event{rowEvent(keyed, event.Insert, event.Images{After: all}, []byte{0, 1})}, again: "row changes of the table cannot be read"},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			w := stockWatch(chunkOf(keyed, 1, 2, 3))
			w.caseless = test.caseless
			for _, e := range test.events {
				w.observe(e)
			}
			kept, err := w.unchangedRows()
			if w.invalid != "" {
				err = invalidated(w.invalid)
			}
			if err != nil || test.again != "" {
				if !errors.Is(err, errInvalidated) || test.again == "" || !strings.HasSuffix(err.Error(), test.again) {
					t.Fatalf("got %v, want %q", err, test.again)
				}
				return
			}
			if got := fmt.Sprint(idsOf(kept.Raw)); got != "["+test.left+"]" || len(kept.Ends)*imageSize != len(kept.Raw) {
				t.Errorf("kept %s with ends %v, want %s", got, kept.Ends, test.left)
			}
		})
	}
}

func stockWatch(chunk *tableread.Chunk) *keyWatch {
	return &keyWatch{table: shop("stock"), changed: map[string]bool{}, chunk: chunk}
}

// I9: tracked keys and event sizes are bounded.
func TestKeyWatchBounds(t *testing.T) {
	testenv.FullOnlyWithRace(t)
	tab := stock(t, 0)
	many := chunkOf(tab, upTo(maxWatchBytes/keyOverhead)...)
	reading, waiting := stockWatch(nil), stockWatch(chunkOf(tab, 0, 2, len(many.Ends)))
	reading.observe(many.Event())
	waiting.observe(many.Event())
	if reading.invalid == "" || waiting.invalid != "" || len(waiting.changed) != 2 {
		t.Errorf("before the read: %q; after it: %q with %d keys", reading.invalid, waiting.invalid, len(waiting.changed))
	}
	rows := 0
	for _, p := range splitParts(many) {
		if rows += p.Rows; len(p.Raw) > maxPart || len(p.Raw) != p.Rows*imageSize {
			t.Errorf("a part has %d rows in %d bytes", p.Rows, len(p.Raw))
		}
	}
	if rows != len(many.Ends) {
		t.Errorf("the parts have %d rows", rows)
	}
}

func TestBackdatedKeyWatch(t *testing.T) {
	tab := stock(t, 0)
	recent := recentEvents{events: []timedEvent{
		{chunkOf(tab, 1).Event(), time.Now().Add(-time.Hour)}, {chunkOf(tab, 2).Event(), time.Now().Add(time.Hour)},
	}}
	w := stockWatch(chunkOf(tab, 1, 2, 3))
	recent.backdate(w)
	if kept, err := w.unchangedRows(); err != nil || !slices.Equal(idsOf(kept.Raw), []int{1, 3}) || w.low.Tracked.Truncate(time.Hour) != time.Hour {
		t.Errorf("kept %v after tracking for %v: %v", kept, w.low.Tracked, err)
	}
}

// I3: which tables get rows that the stream has not shown as theirs, and that it is not known of a statement that is not understood.
func TestBrought(t *testing.T) {
	for sql, want := range map[string]string{
		"ALTER TABLE a ADD c INT":                              "",
		"CREATE TABLE a LIKE b":                                "",
		"TRUNCATE TABLE a":                                     "",
		"RENAME TABLE a TO b, c TO a":                          "b a",
		"ALTER TABLE a ADD c INT, RENAME TO b":                 "b",
		"ALTER TABLE a EXCHANGE PARTITION p WITH TABLE b":      "a b",
		"ALTER TABLE a IMPORT TABLESPACE":                      "a",
		"ALTER TABLE a CONVERT TABLE b TO PARTITION p DEFAULT": "a",
		"RENAME whatever a TO b":                               "all",
		"whatever has never been seen":                         "",
	} {
		var names []string
		st := ddl.Describe(&ddl.Statement{Text: sql, Schema: "shop"}, ddl.Server{MariaDB: true, Version: 110800})
		if !st.Brought(func(name tablename.Name) { names = append(names, name.Table) }) && mayMoveRows([]byte(sql)) {
			names = append(names, "all")
		}
		if got := strings.Join(names, " "); got != want {
			t.Errorf("%s: %q, want %q", sql, got, want)
		}
	}
}
