package state

import (
	"bytes"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"testing"

	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/control/mirror/drift"
	"github.com/binlogmq/binlogmq/control/mirror/parentkeys"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/foreignkey"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
	"github.com/binlogmq/binlogmq/meta"
	"github.com/binlogmq/binlogmq/meta/file"
)

// cascading is a destination whose sink "k" has compared db.child, which refers to db.parent.
type cascading struct {
	*Destination
	t     *testing.T
	graph *foreignkey.Graph
}

func openCascading(t *testing.T, store meta.Backend) *cascading {
	cfg := &config.Destination{Name: "d", Tables: []string{"*.*"}, Sinks: []config.Sink{{Name: "k", Tables: []string{"*.*"}, AutoRepair: config.DefaultAutoRepair()}}}
	d, err := Open(t.Context(), cfg, store, nil, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	d.ConfigureParentKeys(cfg)
	if len(d.Drifts.Records("k")) == 0 {
		d.Drifts.Apply(drift.Compared{Table: drift.SinkTable{Sink: "k", Schema: "db", Table: "child"}, Began: d.Drifts.Now()})
	}
	key := &foreignkey.Key{Child: tablename.Name{Schema: "db", Table: "child"}, Parent: tablename.Name{Schema: "db", Table: "parent"},
		Columns: []string{"parent"}, ParentColumns: []string{"id"}, OnDelete: foreignkey.Cascade}
	c := &cascading{d, t, foreignkey.NewGraph([]*foreignkey.Key{key})}
	c.saveCursor()
	return c
}

// read records a delete of parents. Without any, their keys are unknown.
func (c *cascading) read(parents ...string) {
	e := event.Drift{Schema: "db", Table: "child", Cause: event.DriftCascade}
	if len(parents) > 0 {
		e.Parents = &foreignkey.Trigger{Graph: c.graph, Changes: []foreignkey.Change{{Key: c.graph.All[0], Types: make([]foreignkey.Type, 1), Deleted: true, Old: parents}}}
	}
	r := &DriftRecorder{Log: c.Drifts, Logger: c.Log, Settings: func() *config.Destination { return c.Config }, Keep: c.ParentKeys.Keep}
	if r.Record(e); r.Save(c.t.Context()) != nil {
		c.t.Fatal("the drift was not saved")
	}
}

func (c *cascading) saveCursor() {
	cursors := CursorStore{c.Store, func(string) *parentkeys.Store { return c.ParentKeys }}
	if err := cursors.Save(c.t.Context(), SinkID("d", "k"), &meta.Record{Cursor: event.Cursor{Position: event.Position{File: "binlog.000001", Offset: 4}}}); err != nil {
		c.t.Fatal(err)
	}
}

func (c *cascading) needsScan() bool { return !cascadeDrift{c.Drifts}.Cascades()[0].ByKeys }

// I17
func TestParentKeysAreSavedBeforeTheCursor(t *testing.T) {
	store := new(meta.Memory)
	c := openCascading(t, store)
	c.read("1")
	c.saveCursor()
	if c = openCascading(t, store); c.needsScan() || c.ParentKeys.Begin("k", parentkeys.Children).Next([]tablename.Name{c.graph.All[0].Child}) == nil {
		t.Fatal("the key was lost")
	}
	c.read("2")
	c.read()
	if c = openCascading(t, store); !c.needsScan() {
		t.Error("a cascade without keys needs no scan after a restart")
	}
}

func TestParentKeysAreSavedAsPatches(t *testing.T) {
	dir := t.TempDir()
	store, err := file.Open(dir)
	if err != nil {
		t.Fatal(err)
	}
	defer store.Close()
	c := openCascading(t, store)
	files := map[string][]byte{}
	save := func(from, to int) (written int) {
		var parents []string
		for i := from; i < to; i++ {
			parents = append(parents, fmt.Sprint(i))
		}
		c.read(parents...)
		c.saveCursor()
		paths, _ := filepath.Glob(filepath.Join(dir, "*cascades*"))
		for _, path := range paths {
			if data, _ := os.ReadFile(path); !bytes.Equal(data, files[path]) {
				files[path], written = data, written+len(data)
			}
		}
		return written
	}
	whole, patches := save(0, 100_000), 0
	for i := range 20 {
		patches += save(100_000+i, 100_001+i)
	}
	if patches == 0 || patches > whole/10 {
		t.Errorf("100,000 keys took %d bytes, and 20 more took %d", whole, patches)
	}
}
