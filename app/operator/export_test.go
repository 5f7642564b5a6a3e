package operator

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/control/factory"
	"github.com/binlogmq/binlogmq/control/state"
	"github.com/binlogmq/binlogmq/internal/lib/retry"
	"github.com/binlogmq/binlogmq/meta"
	"github.com/binlogmq/binlogmq/meta/metatest"
	"github.com/binlogmq/binlogmq/test/testenv/bubble"
)

// distantStore answers each request for a document after a delay.
type distantStore struct {
	meta.Memory
	meta.Owners // an export takes no lease
	delay       time.Duration
}

func (s *distantStore) LoadDocument(ctx context.Context, destination, name string) ([]byte, error) {
	if err := retry.Sleep(ctx, s.delay); err != nil {
		return nil, err
	}
	return s.Memory.LoadDocument(ctx, destination, name)
}

func TestExportEndsOnlyAfterSilence(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		const destinations = 40
		store := &distantStore{delay: 400 * time.Millisecond}
		for i := range destinations {
			if err := store.Save(t.Context(), state.SinkID(fmt.Sprint("shop", i), "out"), new(meta.Record)); err != nil {
				t.Fatal(err)
			}
		}
		o := &Operator{Config: new(config.Config), Drivers: &factory.Drivers{State: func() meta.Backend { return metatest.Layered(store, 1<<20) }}}
		o.Config.Meta.MySQL = new(config.MetaMySQL) // so that no running process is looked for

		var out bytes.Buffer
		if err := o.ExportCursors(t.Context(), "", &out); err != nil {
			t.Fatal(err)
		}
		if all, err := readExport(&out); err != nil || len(all) != destinations {
			t.Errorf("exported %d destinations: %v", len(all), err)
		}

		store.delay = 2 * state.Timeout
		if err := o.ExportCursors(t.Context(), "", &out); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("with a silent store: %v", err)
		}
	})
}
