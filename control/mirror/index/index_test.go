package index

import (
	"crypto/rand"
	"errors"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/binlogmq/binlogmq/control/mirror/verify/scratch"
	"github.com/binlogmq/binlogmq/sink"
)

func must(t testing.TB, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

func open(t testing.TB, space *scratch.Space) *Store {
	t.Setenv("TMPDIR", t.TempDir())
	s, err := Open(t.Context(), space)
	must(t, err)
	t.Cleanup(func() {
		must(t, s.Close())
		if left, _ := os.ReadDir(os.TempDir()); len(left) > 0 {
			t.Errorf("left behind: %v", left)
		}
	})
	return s
}

func row(key, value string, parent Parent) *Entry {
	return &Entry{Key: []byte(key), Value: []byte(value), Parents: []Parent{parent}, Referenced: []byte(key)}
}

func expect(t *testing.T, m Messages, parent Parent, want ...string) {
	t.Helper()
	var got []string
	must(t, m.Lookup(0, []Parent{parent}, func(last *Entry, referenced []byte, _ bool) error {
		if last == nil {
			got = append(got, string(referenced)+" earlier")
		} else {
			got = append(got, fmt.Sprintf("%s=%s", last.Key, last.Value))
		}
		return nil
	}))
	if slices.Sort(got); !slices.Equal(got, want) {
		t.Errorf("%T, parent %d: got %q, want %q", m, parent, got, want)
	}
}

func TestLookupFindsLastMessagesAndEarlierChildren(t *testing.T) {
	const parent, other = math.MaxUint64, 7
	for _, m := range []Messages{open(t, nil).NewTopic(false).NewTable(), NewFilter(0, []Parent{parent})} {
		must(t, m.Put(row("a", "1", parent)), m.Put(row("a", "2", parent)),
			m.Put(row("b", "1", parent)), m.Put(row("b", "2", other)),
			m.Put(row("c", "1", parent)), m.Delete(0, []byte("c")),
			m.Put(row("d", "stub", Unknown)))
		expect(t, m, parent, "a=2", "b earlier", "c earlier")
		expect(t, m, Unknown, "d=stub")
		if keys, err := m.Keys(); keys != 3 || err != nil {
			t.Errorf("%T has %d keys: %v", m, keys, err)
		}
	}
}

func TestSweepsKeepTheLinksThatWaitingCascadesNeed(t *testing.T) {
	table, waiting := open(t, nil).NewTopic(false).NewTable(), time.Now()
	must(t, table.Put(row("a", "1", 5)), table.Put(row("b", "1", 5)), table.Put(row("b", "2", 6)))
	sweep := func(neededSince time.Time) {
		table.linked += 2 * minSweepWrites
		must(t, table.topic.Sweep(t.Context(), neededSince))
	}
	sweep(waiting)
	sweep(waiting)
	expect(t, table, 5, "a=1", "b earlier")
	sweep(time.Now())
	expect(t, table, 5, "a=1")
}

func expectKeys(t *testing.T, m Messages, want int64) {
	t.Helper()
	if keys, err := m.Keys(); keys != want || err != nil {
		t.Errorf("%d keys, want %d: %v", keys, want, err)
	}
}

func TestAnyMessageReplacesTheLastOneOfItsKey(t *testing.T) {
	topic := open(t, nil).NewTopic(false)
	first, second := topic.NewTable(), topic.NewTable()
	for _, key := range []string{"a", "b", "c", "d", "e"} {
		must(t, first.Put(row(key, "1", 5)))
	}
	expectKeys(t, first, 5)
	ambiguous := row("e", "2", 5)
	ambiguous.Ambiguous = true
	must(t, second.Put(row("a", "2", 5)), second.Delete(0, []byte("b")), topic.Delete(0, []byte("c")), topic.Delete(1, []byte("d")),
		first.Put(ambiguous), second.Put(ambiguous))
	expect(t, first, 5, "a earlier", "b earlier", "c earlier", "d=1", "e=2")
	expect(t, second, 5, "a=2", "e=2")
	expectKeys(t, first, 2)
	expectKeys(t, second, 2)

	must(t, topic.Delete(0, []byte("c")), second.Put(row("c", "3", 5)), topic.Delete(0, []byte("c")))
	must(t, topic.Keep(func(table *Table) bool { return table == second }))
	expect(t, second, 5, "a=2", "c earlier", "e=2")
}

func TestAnonymousTablesKeepUnknownLinksForEachOther(t *testing.T) {
	topic := open(t, nil).NewTopic(true)
	tables := []*Table{topic.NewTable(), topic.NewTable()}
	for _, table := range tables {
		must(t, table.Put(row("a", "stub", Unknown)), table.Put(row("b", "1", 5)))
	}
	must(t, topic.Delete(0, []byte("a")))
	for _, table := range slices.Concat(tables, tables) {
		expect(t, table, Unknown, "a earlier")
		expect(t, table, 5, "b=1")
	}
}

// fill writes incompressible rows.
func fill(m Messages, megabytes int) (err error) {
	value := make([]byte, 64<<10)
	for i := 0; i < 16*megabytes && err == nil; i++ {
		rand.Read(value)
		err = m.Put(row(strconv.Itoa(i), string(value), 5))
	}
	return err
}

func TestLimits(t *testing.T) {
	space := fixedSpace(1 << 20)
	if err := fill(open(t, space).NewTopic(false).NewTable(), 64); !errors.Is(err, scratch.ErrFull) {
		t.Errorf("table: %v", err)
	}
	if err := fill(NewFilter(0, []Parent{5}), 64); !errors.Is(err, ErrTooMany) {
		t.Errorf("filter: %v", err)
	}
}

func TestWritesFailWithoutTheDirectory(t *testing.T) {
	s := open(t, nil)
	must(t, os.RemoveAll(s.dir.Path()))
	if err := errors.Join(fill(s.NewTopic(false).NewTable(), 64), s.commit()); !errors.Is(err, ErrUnusable) {
		t.Errorf("got %v", err)
	}
}

func TestLookupsFailOnCorruptFiles(t *testing.T) {
	for _, size := range []int{0, 8 << 20} {
		t.Run(strconv.Itoa(size), func(t *testing.T) {
			s := open(t, nil)
			table := s.NewTopic(false).NewTable()
			must(t, fill(table, 1), s.commit(), s.db.Flush())
			files, _ := filepath.Glob(filepath.Join(s.dir.Path(), "*.sst"))
			for _, file := range files {
				must(t, os.WriteFile(file, make([]byte, size), 0o600))
			}
			if err := table.Lookup(0, []Parent{5}, func(*Entry, []byte, bool) error { return nil }); !errors.Is(err, ErrUnusable) {
				t.Errorf("got %v", err)
			}
		})
	}
}

func FuzzEntry(f *testing.F) {
	f.Add([]byte(`{"id":1}`), []byte(`{"schema":{"type":"struct"},"payload":{"id":1}}`), int64(-1))
	f.Add([]byte(`{"database":"d","table":"t","pk.id":1}`), []byte(`{"database":"d","table":"t","ts":1,"data":{"id":1}}`), int64(1))
	f.Fuzz(func(t *testing.T, key, value []byte, n int64) {
		var d dictionary
		_, _ = d.parseEntry(key, value) // must not panic
		key, value = append([]byte(nil), key...), append([]byte(nil), value...)
		want := &Entry{Partition: 3, Parents: []Parent{Null, Parent(n)}, Referenced: key, Key: key, Value: value, Time: n, Own: true, Peer: true,
			Producer: "p", SchemaVersion: key, Segment: 1, Offset: 2, Headers: []sink.Header{{Name: "h", Value: value}}}
		if got, err := d.parseEntry(d.appendSlot(nil, 3, key), d.appendEntry(nil, want)); err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("got %+v, %v", got, err)
		}
	})
}

// fixedSpace returns a space whose size does not depend on the disk.
func fixedSpace(bytes int64) *scratch.Space {
	s := &scratch.Space{Disk: func() (int64, int64, error) { return bytes, 0, nil }}
	s.SetLimit(bytes)
	return s
}
