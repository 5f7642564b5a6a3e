package state

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/binlogmq/binlogmq/control/mirror/drift"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/meta"
	"github.com/binlogmq/binlogmq/meta/file"
)

func tenantTable(i int) drift.SinkTable {
	return drift.SinkTable{Sink: "k", Schema: fmt.Sprint("tenant", i), Table: "sessions"}
}

func loadDrift(t *testing.T, store meta.Documents) *DriftLog {
	t.Helper()
	l, err := LoadDrift(t.Context(), store, "d")
	if err != nil {
		t.Fatal(err)
	}
	return l
}

// proveTenants saves the proofs of some tables.
func proveTenants(t *testing.T, l *DriftLog, tables int) {
	t.Helper()
	for i := range tables {
		l.Apply(drift.Compared{Table: tenantTable(i), Topic: "sessions", Began: l.Now(), HasTopic: true})
	}
	if err := l.SaveAll(t.Context()); err != nil {
		t.Fatal(err)
	}
}

func TestDriftOfManyTablesIsSavedAsPatches(t *testing.T) {
	const tables, saves = 3000, 20
	dir := t.TempDir()
	store, err := file.Open(dir)
	if err != nil {
		t.Fatal(err)
	}
	defer store.Close()
	files := map[string][]byte{}
	written := func() (size int) {
		paths, _ := filepath.Glob(filepath.Join(dir, "*drift*"))
		for _, path := range paths {
			if data, _ := os.ReadFile(path); !bytes.Equal(data, files[path]) {
				files[path] = data
				size += len(data)
			}
		}
		return size
	}
	l := loadDrift(t, store)
	proveTenants(t, l, tables)
	written()
	patches := 0
	for i := range saves {
		l.Apply(drift.Event{Table: tenantTable(100 * i), Cause: event.DriftTruncate, AutoRepair: true})
		if err := l.Save(t.Context()); err != nil {
			t.Fatal(err)
		}
		patches += written()
	}
	if patches == 0 || patches > saves*4<<10 {
		t.Errorf("%d changes took %d bytes", saves, patches)
	}
	if l = loadDrift(t, store); l.ledger.Entries() != tables || len(l.Records("k")) != saves {
		t.Errorf("%d entries and %d records were loaded", l.ledger.Entries(), len(l.Records("k")))
	}
}

// smallStore refuses large documents, as ZooKeeper does.
type smallStore struct {
	meta.Memory
	limit   int
	refused int
}

func (s *smallStore) SaveDocument(ctx context.Context, destination, name string, data []byte) error {
	if len(data) > s.limit {
		s.refused++
		return meta.ErrTooLarge
	}
	return s.Memory.SaveDocument(ctx, destination, name, data)
}

func TestDriftShrinksToFitItsStore(t *testing.T) {
	store := &smallStore{limit: 32 << 10}
	l := loadDrift(t, store)
	proveTenants(t, l, 500)
	store.refused = 0
	l.Apply(drift.Event{Table: tenantTable(0), Cause: event.DriftTruncate, AutoRepair: true})
	if err := l.Save(t.Context()); err != nil || store.refused > 1 {
		t.Fatalf("%v after %d attempts", err, store.refused)
	}
	if loaded := loadDrift(t, store); len(loaded.Records("k")) != 1 || loaded.ledger.Entries() < 50 {
		t.Errorf("%d entries, and the records %+v", loaded.ledger.Entries(), loaded.Records("k"))
	}

	store.limit = 10
	l.Apply(drift.Event{Table: tenantTable(1), Cause: event.DriftTruncate, AutoRepair: true})
	if err := l.Save(t.Context()); err == nil {
		t.Error("a store without room for any record has saved one")
	}
}
