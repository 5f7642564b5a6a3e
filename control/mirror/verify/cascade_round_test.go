package verify_test

import (
	"context"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"testing"

	"github.com/binlogmq/binlogmq/codec/codectest"
	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/control/mirror/repair"
	"github.com/binlogmq/binlogmq/control/mirror/verify"
	"github.com/binlogmq/binlogmq/control/mirror/verify/scratch"
	"github.com/binlogmq/binlogmq/control/state"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/foreignkey"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
	"github.com/binlogmq/binlogmq/meta"
)

// cascadeHost is the destination of a cascade worker.
type cascadeHost struct {
	repair.Host
	world   *verify.LiveWorld
	deleted []string
}

func (h *cascadeHost) Settings() (*config.Config, *config.Destination) { return h.world.Settings() }
func (*cascadeHost) Ready(string) bool                                 { return true }
func (*cascadeHost) Acknowledged(string) event.Cursor                  { return event.Cursor{} }

func (h *cascadeHost) Publish(_ context.Context, r *verify.Request, _ event.DriftCause) error {
	h.deleted = append(h.deleted, fmt.Sprint(r.Table.Table, h.world.Delete(r)))
	return nil
}

type unleased struct {
	*meta.Memory
	meta.Owners
}

// The parents 3 and 10 of the chain parent <- a <- b are deleted. The rows 3 have come back, and the
// sink has yet to publish the rows 10.
func TestCascadeRound(t *testing.T) {
	w := verify.NewLiveWorld(t, "")
	_, d := w.Settings()
	log := slog.New(slog.DiscardHandler)
	saved, err := state.Open(t.Context(), d, unleased{Memory: new(meta.Memory)}, nil, log)
	if err != nil {
		t.Fatal(err)
	}
	saved.ParentKeys.Configure([]string{"k"}, nil)
	refer := func(child, parent string) *foreignkey.Key {
		return &foreignkey.Key{Child: tablename.Name{Schema: "shop", Table: child}, Parent: tablename.Name{Schema: "shop", Table: parent},
			Columns: []string{"id"}, ParentColumns: []string{"id"}, OnDelete: foreignkey.Cascade}
	}
	top := refer("a", "parent")
	change := foreignkey.Change{Key: top, Types: []foreignkey.Type{{Code: codectest.TypeLong}}, Deleted: true,
		Old: []string{string(codectest.Le(3, 4)), string(codectest.Le(10, 4))}}
	trigger := &foreignkey.Trigger{Graph: foreignkey.NewGraph([]*foreignkey.Key{top, refer("b", "a")}), Changes: []foreignkey.Change{change}}
	cascades := repair.NewCascades(saved.ParentKeys)
	for _, table := range []string{"a", "b"} {
		w.Insert(table, 10)
		w.Remove(table, 10)
		w.Remove(table, 5) // no cascade explains it
		cascades.Keep("k", event.Drift{Schema: "shop", Table: table, Parents: trigger})
	}

	host := &cascadeHost{world: w}
	r := &repair.Repairer{Host: host, Drifts: saved.Drifts, Pacer: repair.NewPacer(), Space: &scratch.Space{Disk: func() (int64, int64, error) { return 1 << 30, 0, nil }}, Log: log}
	var running sync.WaitGroup
	t.Cleanup(running.Wait)
	running.Go(func() { cascades.Run(t.Context(), r) })
	err = cascades.Flush(t.Context(), "k", func(string, string) bool { return true })
	if got := strings.Join(host.deleted, " "); err != nil || got != "a[10] b[10]" {
		t.Errorf("deleted %q: %v", got, err)
	}
}
