package snapshotter

import (
	"bytes"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/binlogmq/binlogmq/connector/internal/tableread"
	"github.com/binlogmq/binlogmq/test/testenv"
)

func TestReadAheadKeepsOrderWithinItsSpace(t *testing.T) {
	testenv.FullOnlyWithRace(t)
	dir := t.TempDir()
	t.Setenv("TMPDIR", dir)
	ahead := newReadAhead(time.Minute)
	defer ahead.close()
	var sizes []int
	taken := 0
	chunk := func(i int) *tableread.Chunk {
		return &tableread.Chunk{Raw: bytes.Repeat([]byte{byte(i)}, sizes[i]), Ends: []int{1, sizes[i]}, Scanned: 2, End: i%2 == 1, ServerID: 7}
	}
	keep := func(size int) bool {
		sizes = append(sizes, size)
		kept := ahead.keep(chunk(len(sizes) - 1))
		if !kept {
			sizes = sizes[:len(sizes)-1]
		}
		return kept
	}
	take := func() {
		t.Helper()
		want := chunk(taken)
		got, err := ahead.take()
		if err != nil || !bytes.Equal(got.Raw, want.Raw) || !slices.Equal(got.Ends, want.Ends) || got.End != want.End || got.Scanned != 2 || got.ServerID != 7 {
			t.Fatalf("chunk %d has changed: %v", taken, err)
		}
		taken++
	}
	keep(10)
	for range 20 { // the file grows while it is read
		keep(10)
		take()
	}
	for keep(aheadFileBytes) {
		if len(sizes)-taken > aheadFiles+1 {
			t.Fatal("the space has no limit")
		}
	}
	take()
	take()
	if !keep(10) {
		t.Error("the space of taken chunks is not reused")
	}
	if names, _ := os.ReadDir(dir); len(names) > 0 {
		t.Errorf("a crash would leave %v", names)
	}
	for !ahead.empty() {
		take()
	}
	if taken != len(sizes) {
		t.Errorf("%d chunks of %d came back", taken, len(sizes))
	}
	t.Setenv("TMPDIR", filepath.Join(dir, "missing"))
	if keep(10) || !ahead.empty() {
		t.Error("a chunk was kept without a directory")
	}
}

func TestReadAheadIsDueOnlyAfterLongPauses(t *testing.T) {
	ahead := newReadAhead(time.Hour)
	ahead.pause()
	if ahead.due() {
		t.Error("a read is due at once")
	}
	ahead.nextRead = time.Now().Add(-time.Minute) // the pause was a minute too long
	reads := 0
	for ; ahead.due(); reads++ {
		ahead.resume(leastRead / 100) // worth 36 seconds
		ahead.pause()
	}
	if reads != 2 {
		t.Errorf("%d reads made up for it", reads)
	}
}
