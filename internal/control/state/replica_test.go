package state

import (
	"testing"

	"github.com/binlogmq/binlogmq/meta"
)

func TestReplicaSeed(t *testing.T) {
	seedOf := func(store meta.Documents, cursors Cursors) string {
		seed, err := ensureReplicaSeed(t.Context(), store, "shop", cursors)
		if err != nil {
			t.Fatal(err)
		}
		return seed
	}
	store, cursors := new(meta.Memory), Cursors{{ID: SinkID("shop", "out")}}
	if seed := seedOf(store, cursors); seed != "" {
		t.Errorf("existing state got the seed %q", seed)
	}
	first := seedOf(store, nil)
	if first == seedOf(new(meta.Memory), nil) {
		t.Errorf("two stores have the seed %q", first)
	}
	if seedOf(store, nil) != first || seedOf(store, cursors) != first {
		t.Error("a restart changed the seed")
	}
	if err := store.SaveDocument(t.Context(), "shop", replicaDocument, []byte("[]")); err != nil {
		t.Fatal(err)
	}
	if next := seedOf(store, cursors); next == "" || next != seedOf(store, cursors) {
		t.Error("a corrupt seed was not replaced")
	}
}
