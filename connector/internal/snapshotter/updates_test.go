package snapshotter

import (
	"bytes"
	"slices"
	"testing"

	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/test/testenv"
)

func TestKeyWatchKeepsUpdatedRows(t *testing.T) {
	tab, all := stock(t, 0), []byte{3}
	full, minimal := event.Images{Before: all, After: all}, event.Images{Before: []byte{1}, After: []byte{2}}
	null := []byte{2, 5, 0, 0, 0}
	w := stockWatch(chunkOf(tab, 1, 2, 3, 4, 5, 6))
	untouched := w.chunk.Raw[5*imageSize:]
	w.updates.start()
	w.observe(rowEvent(tab, event.Update, full, image(1, 0), image(1, 7), image(1, 7), image(1, 8), image(2, 0), image(2, 1), image(5, 0), null))
	w.observe(rowEvent(tab, event.Delete, event.Images{Before: all}, image(2, 1)))
	w.observe(rowEvent(tab, event.Update, full, image(3, 0), image(9, 0)))
	w.observe(rowEvent(tab, event.Update, minimal, image(4), image(6)))
	kept, err := w.unchangedRows()
	if want := slices.Concat(image(1, 8), image(4, 6), null, untouched); err != nil || !bytes.Equal(kept.Raw, want) || len(kept.Ends) != 4 {
		t.Errorf("got %+v (%v), want %v", kept, err, want)
	}
}

// I9: the updated values of a key watch are bounded.
func TestKeyWatchBoundsUpdates(t *testing.T) {
	testenv.FullOnlyWithRace(t)
	tab, all := stock(t, 0), []byte{3}
	var images [][]byte
	for id := range uint32(maxUpdateBytes / (keyOverhead + valueOverhead)) {
		images = append(images, image(id, 0), image(id, 1))
	}
	reading, waiting := stockWatch(nil), stockWatch(chunkOf(tab, 1, 2))
	for _, w := range []*keyWatch{reading, waiting} {
		w.updates.start()
		w.observe(rowEvent(tab, event.Update, event.Images{Before: all, After: all}, images...))
	}
	if reading.invalid == "" || waiting.invalid != "" || len(waiting.updates.rows) != 2 {
		t.Errorf("before the read: %q; after it: %q with %d rows", reading.invalid, waiting.invalid, len(waiting.updates.rows))
	}
}
