package state

import (
	"testing"
	"time"

	"github.com/binlogmq/binlogmq/meta"
)

func TestGenerationOutdates(t *testing.T) {
	before, change, after := time.Unix(1, 0), time.Unix(2, 0), time.Unix(3, 0)
	for name, c := range map[string]struct {
		byReload bool
		node     Revision
		want     bool
	}{
		"current settings":           {true, Revision{Digest: "new", Loaded: before}, false},
		"settings that never ran":    {true, Revision{Digest: "next", Loaded: before}, true},
		"newer settings":             {true, Revision{Digest: "next", Loaded: after, Reloaded: true}, false},
		"same file, other variables": {true, Revision{Digest: "next", Loaded: after, Modified: before.Add(1)}, false},
		"older hash secret":          {true, Revision{Digest: "new", Secrets: "old", Loaded: before}, true},
		"standby from before":        {false, Revision{Digest: "old", Loaded: before}, true},
		"deployment rolled back":     {false, Revision{Digest: "old", Loaded: after, Modified: before}, false},
		"restart with an old file":   {true, Revision{Digest: "old", Loaded: after, Modified: before}, true},
		"restart with a newer file":  {true, Revision{Digest: "old", Loaded: after, Modified: after}, false},
		"reload of a restored file":  {true, Revision{Digest: "old", Loaded: after, Modified: before, Reloaded: true}, false},
		"standby that missed a step": {true, Revision{Digest: "old", Loaded: before, Reloaded: true}, true},
	} {
		store, first := new(meta.Memory), Generation{Digest: "old"}
		if err := first.Advance(t.Context(), store, "shop", Revision{Digest: "new", Secrets: "new", Loaded: change, Modified: before.Add(1), Reloaded: c.byReload}); err != nil {
			t.Fatal(err)
		}
		if g, err := LoadGeneration(t.Context(), store, "shop"); err != nil || g.Outdates(c.node) != c.want {
			t.Errorf("%s: want %t from %+v, %v", name, c.want, g, err)
		}
	}
}
