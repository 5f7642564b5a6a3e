package index

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"
	"testing"

	"github.com/binlogmq/binlogmq/test/testenv"
)

// build puts Maxwell's messages with random keys, 100 for each parent.
func build(t testing.TB, s *Store, rows int) {
	table := s.NewTopic(false).NewTable()
	e := &Entry{Parents: make([]Parent, 1), Own: true}
	for i := range rows {
		id := strconv.FormatUint(rand.Uint64()|1<<63, 32) + "0123456789abc"
		parent := rand.IntN(rows / 100)
		e.Partition = int32(6 * i / rows)
		e.Offset = int64(i)
		e.Key = fmt.Appendf(e.Key[:0], `{"database":"shop","table":"entry","pk.id":"%s"}`, id)
		e.Value = fmt.Appendf(e.Value[:0], `{"database":"shop","table":"entry","type":"bootstrap-insert","ts":1700000000,`+
			`"data":{"id":"%s","account":%d,"amount":%d.25,"created":"2024-01-01 10:00:00","note":"a payment"}}`, id, parent, i)
		e.Parents[0] = Parent(parent+1) * 0x9e3779b97f4a7c15
		if err := table.Put(e); err != nil {
			t.Fatal(err)
		}
	}
	if keys, err := table.Keys(); keys != int64(rows) || err != nil {
		t.Fatalf("%d keys: %v", keys, err)
	}
}

func BenchmarkBuild(b *testing.B) {
	const rows = 3_000_000
	for b.Loop() {
		s := open(b, nil)
		build(b, s, rows)
		b.ReportMetric(float64(s.Size())/rows, "disk-bytes/row")
	}
}

func TestBuildRewritesNothing(t *testing.T) {
	testenv.FullOnlyWithRace(t)
	s := open(t, nil)
	build(t, s, 100_000)
	if m := s.db.Metrics(); m.Flush.Count+m.Compact.Count > 0 {
		t.Errorf("%d flushes and %d compactions", m.Flush.Count, m.Compact.Count)
	}
}

// The rounds go to the memtable, to files, and to files by way of several runs.
func TestLastWriteWins(t *testing.T) {
	testenv.FullOnlyWithRace(t)
	s := open(t, nil)
	random := rand.New(rand.NewPCG(1, 2))
	want := map[string]string{}
	reader := seeker{store: s}
	defer reader.close()
	for round, writes := range []int{100, 15_000, 100, 2000, 2000, 100} {
		for i := range writes {
			key := fmt.Sprint("a-prefix", random.IntN(2000))
			if random.IntN(4) == 0 {
				want[key] = ""
				must(t, s.delete([]byte(key)))
				continue
			}
			want[key] = fmt.Sprint(round, i, strings.Repeat(" ", 4000))
			must(t, s.set([]byte(key), []byte(want[key])))
		}
		for key, value := range want {
			if got, err := reader.get([]byte(key)); string(got) != value || err != nil {
				t.Fatalf("round %d: %s is %.10q, want %.10q: %v", round, key, got, value, err)
			}
		}
	}
}

func TestKeysAfterSeveralMerges(t *testing.T) {
	table := open(t, nil).NewTopic(false).NewTable()
	must(t, fill(table, 4), fill(table, 8), table.Delete(0, []byte("0")))
	expectKeys(t, table, 127)
	must(t, fill(table, 4))
	expectKeys(t, table, 128)
}

func TestBuildFitsWithoutRoomForTwoCopies(t *testing.T) {
	testenv.FullOnlyWithRace(t)
	space := fixedSpace(300 << 20) // directories get 225 MiB
	s := open(t, space)
	must(t, fill(s.NewTopic(false).NewTable(), 128), s.commit())
}

func TestLongRecordsLimitTheRunsOfAMerge(t *testing.T) {
	testenv.FullOnlyWithRace(t)
	s := open(t, nil)
	value := make([]byte, mergeBytes/4)
	for i := range 16 {
		must(t, s.set(fmt.Append(nil, "a-prefix", i), value))
		if _, runs := s.pending.Spilled(); runs > 4 {
			t.Fatalf("%d runs", runs)
		}
	}
}

func TestMergeEndsWithItsContext(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	s := open(t, nil)
	s.ctx = ctx
	must(t, fill(s.NewTopic(false).NewTable(), 8))
	cancel()
	if err := s.commit(); !errors.Is(err, context.Canceled) {
		t.Errorf("got %v", err)
	}
}
