package state

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/binlogmq/binlogmq/connector"
	"github.com/binlogmq/binlogmq/connector/snapshot"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/meta"
	"github.com/binlogmq/binlogmq/meta/file"
)

// chunkOf makes a chunk with one row.
func chunkOf(t *testing.T, request string, ordinal int64, raw []byte) *snapshot.Chunk {
	t.Helper()
	table := &event.Table{Schema: "shop", Name: "items", Key: []int{0}, Columns: []event.Column{{Name: "id", Type: event.TypeLong}}}
	if err := table.Compile(); err != nil {
		t.Fatal(err)
	}
	return &snapshot.Chunk{Ordinal: ordinal, End: ordinal + 2, Counts: "c", Snapshot: &event.Snapshot{ID: request}, Table: table,
		Before: snapshot.Progress{Request: request}, After: snapshot.Progress{Request: request, Last: []string{fmt.Sprint(ordinal)}}, Parts: []snapshot.Part{{Rows: 1, Raw: raw}}}
}

// testSnapshotsIn: snapshots outlive the process in a store, however large a chunk is, and leave nothing behind (I5, I7).
func testSnapshotsIn(t *testing.T, open func() meta.Backend, other func() meta.Backend) {
	ctx := context.Background()
	ok := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	large := make([]byte, 1500<<10) // three pieces, which cannot be compressed
	_, _ = rand.NewChaCha8([32]byte{}).Read(large)
	id := SinkID("shop", "out")
	s := open()
	if err := NewSnapshotLog(s, "shop").Order(ctx, snapshot.Request{ID: "one"}); err != nil && !errors.Is(err, meta.ErrFenced) { // I8
		t.Fatal(err)
	}
	lease, err := s.Acquire(ctx, "shop")
	ok(err)
	l := NewSnapshotLog(s, "shop")
	ok(l.Order(ctx, snapshot.Request{ID: "one"}))
	ok(s.Save(ctx, id, &meta.Record{Cursor: event.Cursor{Ordinal: 3, Progress: 9}}))
	ok(l.Append(ctx, chunkOf(t, "one", 10, []byte("row"))))
	ok(l.Append(ctx, chunkOf(t, "one", 20, large)))
	ok(lease.Release(ctx))
	ok(s.Close())

	s = open()
	defer func() { ok(s.Close()) }()
	lease, err = s.Acquire(ctx, "shop")
	ok(err)
	defer func() { ok(lease.Release(ctx)) }()
	k := &SnapshotStore{Store: s, Name: "shop"}
	if all, err := k.Cursors(ctx); err != nil || len(all) != 1 || all["sink-out"] != 3 {
		t.Fatal(all, err)
	}
	look := func(l *snapshot.Log) {
		t.Helper()
		for ordinal, want := range map[int64][]byte{10: []byte("row"), 20: large, 3: nil, 12: nil} {
			c, err := l.At(ctx, ordinal, "c")
			ok(err)
			if got := []byte(nil); c != nil {
				if got = c.Parts[0].Raw; !bytes.Equal(got, want) {
					t.Errorf("%d: another chunk", ordinal)
				}
			} else if want != nil {
				t.Errorf("%d: no chunk", ordinal)
			}
		}
	}
	l = NewSnapshotLog(s, "shop")
	look(l)

	docs, err := snapshot.Export(ctx, k)
	ok(err)
	names := make([]string, len(docs))
	for i := range docs {
		names[i] = docs[i].Name
	}
	want := []string{"snapshot", "snapshot-1", "snapshot-1-0", "snapshot-2", "snapshot-2-0"}
	if !k.Local() {
		want = append(want, "snapshot-2-1", "snapshot-2-2")
	}
	if !slices.Equal(names, want) {
		t.Fatal(names)
	}
	o := other()
	defer func() { ok(o.Close()) }()
	ok(NewSnapshotLog(o, "shop").Import(ctx, docs, 3))
	ok(o.Save(ctx, id, &meta.Record{Cursor: event.Cursor{Ordinal: 3}}))
	look(NewSnapshotLog(o, "shop"))

	above, err := l.Rewind(ctx)
	ok(err)
	ok(s.Save(ctx, id, &meta.Record{Cursor: event.Cursor{Ordinal: above}}))
	l = NewSnapshotLog(s, "shop") // a process died here
	if c, err := l.At(ctx, above, "c"); c != nil || err != nil {
		t.Fatal(c, err)
	}
	if _, p, there := l.Current(); !there || p.Last != nil {
		t.Fatal(p)
	}
	ok(l.Release(ctx))
	for _, name := range names[1:] {
		if _, err := s.LoadDocument(ctx, "shop", name); !errors.Is(err, meta.ErrNotFound) {
			t.Error(name, err)
		}
	}
}

// opened opens a directory of cursors.
func opened(t *testing.T, dir string) meta.Backend {
	t.Helper()
	s, err := file.Open(dir)
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func TestSnapshotsInFilesI5I7(t *testing.T) {
	dir, other := t.TempDir(), t.TempDir()
	testSnapshotsIn(t, func() meta.Backend { return opened(t, dir) }, func() meta.Backend { return opened(t, other) })
	if left, err := filepath.Glob(filepath.Join(dir, "*snapshot-*")); err != nil || len(left) > 0 {
		t.Error(left, err)
	}
}

// TestSnapshotsCorrupt: a document that the store cannot read stops reading, and the error names document, destination and remedy (I3).
func TestSnapshotsCorrupt(t *testing.T) {
	ctx := context.Background()
	dir := t.TempDir()
	s := opened(t, dir)
	defer func() { _ = s.Close() }()
	l := NewSnapshotLog(s, "shop")
	if err := errors.Join(l.Order(ctx, snapshot.Request{ID: "one"}), s.Save(ctx, SinkID("shop", "out"), &meta.Record{}), l.Append(ctx, chunkOf(t, "one", 10, []byte("row")))); err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"snapshot", "snapshot-1", "snapshot-1-0"} {
		path := filepath.Join(dir, "shop@"+name+".document.json")
		was, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, was[:len(was)/2], 0o600); err != nil {
			t.Fatal(err)
		}
		_, err = NewSnapshotLog(s, "shop").At(ctx, 10, "c")
		var stop *connector.StopError
		if !errors.As(err, &stop) || !errors.Is(err, snapshot.ErrDamaged) || stop.Destination != "shop" {
			t.Fatal(name, err)
		}
		for _, want := range []string{"pipeline shop", `"` + name + `"`, path, "SNAPSHOT_STATE_CORRUPT", "from a backup"} {
			if !strings.Contains(err.Error(), want) {
				t.Errorf("%s: no %q in %v", name, want, err)
			}
		}
		if err := os.WriteFile(path, was, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	err := NewSnapshotLog(&narrow{s}, "shop").Order(ctx, snapshot.Request{ID: "two"})
	if err == nil || !strings.Contains(err.Error(), "STATE_TOO_LARGE") || !strings.Contains(err.Error(), "request snapshots of fewer tables") {
		t.Error(err)
	}
}

// narrow is a store whose documents must be small.
type narrow struct{ Store }

func (narrow) SaveDocument(context.Context, string, string, []byte) error {
	return fmt.Errorf("it does not fit: %w", meta.ErrTooLarge)
}
