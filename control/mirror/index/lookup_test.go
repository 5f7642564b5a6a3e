package index

import (
	"fmt"
	"strings"
	"testing"
)

// A repair updates the index between two batches of a lookup.
func TestLookupSeesTheWritesOfItsVisitor(t *testing.T) {
	table := open(t, nil).NewTopic(false).NewTable()
	must(t, table.Put(row("a", "old", 5)), table.Put(row("b", "old", 6)), table.Put(row("c", "old", 5)))
	var got []string
	must(t, table.Lookup(0, []Parent{5, 6}, func(last *Entry, referenced []byte, deleted bool) error {
		if deleted {
			got = append(got, string(referenced)+" deleted")
			return nil
		}
		got = append(got, fmt.Sprintf("%s=%s", last.Key, last.Value))
		must(t, table.Put(row("b", "new", 6)), table.Delete(0, []byte("c")))
		return nil
	}))
	if got, want := strings.Join(got, ", "), "a=old, b=new, c deleted"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
