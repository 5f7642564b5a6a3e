package parentkeys

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/foreignkey"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
	"github.com/binlogmq/binlogmq/meta"
)

func table(name string) tablename.Name { return tablename.Name{Schema: "db", Table: name} }

func reference(child, parent string) *foreignkey.Key {
	return &foreignkey.Key{Child: table(child), Parent: table(parent), Columns: []string{parent}, ParentColumns: []string{"id"},
		OnDelete: foreignkey.Cascade, OnUpdate: foreignkey.Cascade}
}

// newGraph has the chain a <- b <- c, a <- sibling, and x <- y.
func newGraph() *foreignkey.Graph {
	return foreignkey.NewGraph([]*foreignkey.Key{reference("b", "a"), reference("c", "b"), reference("sibling", "a"), reference("y", "x")})
}

var text = []foreignkey.Type{{Code: event.TypeVarchar, Meta: 40}}

// world has the keys of the sink "k", and stands in for its drift log and its state store.
type world struct {
	t     testing.TB
	keys  *Store
	graph *foreignkey.Graph

	records, savedRecords map[tablename.Name]bool // true if a record needs only keys
	lastEvent             map[tablename.Name]time.Time
	clock                 time.Time
	document              []byte
	refuse                func(data []byte) error
	writes                int
}

func newWorld(t testing.TB) *world {
	w := &world{t: t, graph: newGraph(), savedRecords: map[tablename.Name]bool{}, lastEvent: map[tablename.Name]time.Time{}}
	w.restart()
	w.save()
	return w
}

// restart loses all that was not saved.
func (w *world) restart() {
	w.t.Helper()
	w.records = maps.Clone(w.savedRecords)
	var err error
	if w.keys, err = Load(w.t.Context(), w, "d", w, slog.New(slog.DiscardHandler)); err != nil {
		w.t.Fatal(err)
	}
	w.keys.Configure([]string{"k"}, nil)
}

func (w *world) save() {
	w.t.Helper()
	if err := w.keys.Save(w.t.Context()); err != nil {
		w.t.Fatal(err)
	}
}

// read records the delete of parents as the reader does, for the first foreign key that refers to them.
func (w *world) read(parent string, values ...string) {
	key := w.graph.ByParent[table(parent)][0]
	trigger := &foreignkey.Trigger{Graph: w.graph, Changes: []foreignkey.Change{{Key: key, Types: text, Deleted: true, Old: values}}}
	for _, child := range w.graph.Subtree(key.Child) {
		byKeys, exists := w.records[child]
		w.records[child] = w.keys.Keep("k", event.Drift{Schema: child.Schema, Table: child.Table, Parents: trigger}) && (byKeys || !exists)
		w.lastEvent[child] = w.Now()
	}
	w.savedRecords = maps.Clone(w.records)
}

// next returns the most urgent task of all tables.
func next(b *Batch) *Task { return b.Next(slices.Concat(b.Families()...)) }

// expect finishes all batches, and checks their keys and the tables that are left to full comparisons.
func (w *world) expect(keys, scans string) {
	w.t.Helper()
	var found, scanned []string
	for b := w.keys.Begin("k", Children); b != nil; b = w.keys.Begin("k", Children) {
		for task := next(b); task != nil; task = next(b) {
			for _, value := range task.Values {
				found = append(found, fmt.Sprintf("%s:%s:%s", task.Key.Child.Table, fateNames[task.Fate], value.Values()[0]))
			}
			b.Done(task)
		}
		w.keys.Finish("k", b)
	}
	for name, byKeys := range w.records {
		if scanned = append(scanned, name.Table); byKeys {
			w.t.Errorf("nothing clears the record of %s", name)
		}
	}
	if slices.Sort(scanned); strings.Join(found, " ") != keys || strings.Join(scanned, " ") != scans {
		w.t.Errorf("got the keys %.200q and the scans %q, want %q and %q", found, scanned, keys, scans)
	}
}

func (w *world) Cascades() (all []Record) {
	for name, byKeys := range w.records {
		all = append(all, Record{"k", name, byKeys})
	}
	return all
}

func (w *world) RequireScan(_ string, name tablename.Name) {
	if w.records[name] {
		w.records[name] = false
	}
}

func (w *world) Resolve(_ string, name tablename.Name, upTo time.Time) {
	if w.records[name] && upTo.After(w.lastEvent[name]) {
		delete(w.records, name)
	}
}

func (w *world) Now() time.Time {
	w.clock = w.clock.Add(1)
	return w.clock
}

func (w *world) Save(context.Context) error {
	w.savedRecords = maps.Clone(w.records)
	return nil
}

func (w *world) LoadDocument(context.Context, string, string) ([]byte, error) {
	if w.document == nil {
		return nil, meta.ErrNotFound
	}
	return w.document, nil
}

func (w *world) SaveDocument(_ context.Context, _, _ string, data []byte) error {
	if w.writes++; w.refuse != nil && w.refuse(data) != nil {
		return w.refuse(data)
	}
	w.document = data
	return nil
}

func TestKeysSurviveARestart(t *testing.T) {
	w := newWorld(t)
	w.read("a", "1", "2", "1")
	b := w.keys.Begin("k", Children)
	if err := b.Add(w.graph.ByChild[table("c")][0], text, Suspect, foreignkey.NewTuple([]string{"\xff\x00"})); err != nil {
		t.Fatal(err)
	}
	w.read("x", "3")
	w.save()
	for range 2 {
		w.restart()
		w.save()
	}
	if keys := w.keys.Begin("k", Children).Graph.All; len(keys) != 2 {
		t.Errorf("the batch has the foreign keys %v", keys)
	}
	w.expect("b:deleted:1 b:deleted:2 c:suspect:\xff\x00 y:deleted:3", "")
	w.save()
	w.restart()
	w.expect("", "")
}

func TestRecordWhoseKeysWillBeReadAgainNeedsNoScan(t *testing.T) {
	w := newWorld(t)
	w.read("a", "1")
	w.restart()
	w.expect("", "")
}

func TestOnlyTheLastRestoredBatchClearsARecord(t *testing.T) {
	w := newWorld(t)
	w.read("x", "1")
	w.keys.Begin("k", Children)
	w.read("x", "2")
	w.save()
	w.restart()
	if w.keys.Finish("k", w.keys.Begin("k", Children)); len(w.records) != 1 {
		t.Error("the record was cleared while keys wait")
	}
	w.expect("y:deleted:2", "")
}

func TestEachBatchHasItsOwnForeignKeys(t *testing.T) {
	w := newWorld(t)
	w.read("a", "1")
	changed := reference("b", "a")
	changed.OnDelete = foreignkey.SetNull
	w.graph = foreignkey.NewGraph([]*foreignkey.Key{changed})
	w.read("a", "2")
	w.save()
	w.restart()
	for _, want := range []string{foreignkey.Cascade, foreignkey.SetNull} {
		b := w.keys.Begin("k", Children)
		if task := next(b); task.Key.OnDelete != want || len(task.Values) != 1 {
			t.Errorf("got %+v under %+v, want %s", task, task.Key, want)
		}
		w.keys.Finish("k", b)
	}
}

func TestLostDocumentCostsScans(t *testing.T) {
	for _, document := range [][]byte{nil, []byte("{"), []byte(`{"version":2,"sinks":{"k":{}}}`), []byte(`{"version":1,"sinks":{"k":{"batches":[{"parents":[{}]}]}}}`)} {
		w := newWorld(t)
		w.read("a", "1")
		w.document = document
		w.restart()
		w.save() // which must not make the loss invisible
		w.restart()
		w.expect("", "b c")
	}
}

func TestAbandonedKeysCostScansAfterARestart(t *testing.T) {
	w := newWorld(t)
	w.read("a", "1")
	w.keys.Abandon("k", w.keys.Begin("k", Children))
	w.save()
	w.restart()
	w.expect("", "b c")
}

func TestHiddenValuesAreNotSaved(t *testing.T) {
	for _, hidden := range []foreignkey.Column{{Table: table("a"), Name: "id"}, {Table: table("b"), Name: "a"}, {Table: table("sibling"), Name: "a"}} {
		w := newWorld(t)
		w.read("a", "secret")
		w.read("x", "public")
		w.save()
		w.keys.Configure([]string{"k"}, func(c foreignkey.Column) bool { return c == hidden })
		w.save()
		if !w.records[table("b")] {
			t.Error("a scan is needed even without a restart")
		}
		w.restart()
		w.expect("y:deleted:public", "b c")
	}
}

func numbers(n int) (all []string) {
	for i := range n {
		all = append(all, strconv.Itoa(i))
	}
	return all
}

func TestKeysThatDoNotFitCostScans(t *testing.T) {
	for saves, want := range map[int][2]string{1: {"", "b c y"}, 2: {"y:deleted:1", "b c"}} {
		w := newWorld(t)
		w.refuse = func(data []byte) error {
			if len(data) > 2000 {
				return meta.ErrTooLarge
			}
			return nil
		}
		w.read("a", numbers(1000)...)
		w.read("x", "1")
		for range saves {
			w.save()
		}
		w.restart()
		w.expect(want[0], want[1])
	}
}

func TestWaitingKeysAreBounded(t *testing.T) {
	w := newWorld(t)
	for i := range 2 {
		w.graph = newGraph()
		w.read("x", strings.Repeat("v", maxWaitingBytes/3))
		if kept := w.records[table("y")]; kept != (i == 0) {
			t.Errorf("key %d: kept is %v", i, kept)
		}
	}
}

func TestSaveFailsWithTheStore(t *testing.T) {
	w, outage := newWorld(t), errors.New("outage")
	w.read("x", "1")
	w.refuse = func([]byte) error { return outage }
	if err := w.keys.Save(t.Context()); !errors.Is(err, outage) {
		t.Errorf("got %v", err)
	}
	w.refuse = nil
	w.save()
	w.restart()
	w.expect("y:deleted:1", "")
}

func TestOnlyChangesAreWritten(t *testing.T) {
	w := newWorld(t)
	w.read("x", "1")
	w.save()
	before := w.writes
	w.read("x", "1")
	if w.save(); w.writes != before {
		t.Error("a known key was written")
	}

	w = &world{t: t}
	keys, _ := Load(t.Context(), w, "d", w, nil)
	if keys.Configure(nil, nil); keys.Save(t.Context()) != nil || w.writes > 0 {
		t.Error("a destination without repairs has a document")
	}
}

func TestDiscardEndsARepair(t *testing.T) {
	w := newWorld(t)
	w.read("x", "1")
	w.save()
	b := w.keys.Begin("k", Children)
	if err := w.keys.Discard(t.Context(), func(string) bool { return true }); err != nil || next(b) != nil {
		t.Errorf("got %v and the task %v", err, next(b))
	}
	w.restart()
	w.expect("", "y")
	w.keys.Configure(nil, nil)
	if w.save(); w.document != nil {
		t.Errorf("%s remains without a sink", w.document)
	}
}

// version1 must stay readable.
const version1 = `{"version":1,"sinks":{"k":{"batches":[{"since":"2026-01-02T03:04:05Z","foreign_keys":[{"child":{"schema":"db","table":"y"},` +
	`"parent":{"schema":"db","table":"x"},"columns":["x"],"parent_columns":["id"],"on_delete":"CASCADE","on_update":"CASCADE"}],` +
	`"parents":[{"key":0,"types":[{"code":15,"meta":40}],"fate":"moved","values":"AgEx"}]}],"unsaved":[{"schema":"db","table":"c"}]}}}`

func TestVersion1(t *testing.T) {
	w := &world{t: t, document: []byte(version1), savedRecords: map[tablename.Name]bool{table("y"): true, table("c"): true}}
	w.restart()
	w.expect("y:moved:1", "c")
}

func FuzzDocument(f *testing.F) {
	f.Add([]byte(version1))
	f.Fuzz(func(t *testing.T, data []byte) {
		w := &world{t: t, document: data, savedRecords: map[tablename.Name]bool{table("y"): true}}
		count := func() (keys int64) {
			for _, b := range w.keys.queues["k"] {
				for _, l := range b.lists {
					for value := range l.seen {
						if keys++; len(value.Values()) != len(l.key.Columns) {
							t.Errorf("%q does not fit %s", value, l.key)
						}
					}
				}
			}
			return keys
		}
		w.restart()
		loaded := count()
		w.save()
		if w.restart(); count() != loaded {
			t.Errorf("%d keys were loaded, and %d after a save", loaded, count())
		}
	})
}
