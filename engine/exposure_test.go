package engine

import (
	"context"
	"log/slog"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/connector"
	"github.com/binlogmq/binlogmq/control/factory"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
	"github.com/binlogmq/binlogmq/test/testenv/bubble"
	"github.com/binlogmq/binlogmq/test/testenv/lockedbuf"
)

// renamingSource has a binlog that ends with RENAME TABLE users TO people.
type renamingSource struct {
	factory.Source
	read atomic.Uint64
}

const afterRename = 100

func (s *renamingSource) Status() connector.Status {
	return connector.Status{Connected: true, File: "binlog.000001", Offset: s.read.Load()}
}

func (s *renamingSource) End(context.Context) (event.Position, error) {
	return event.Position{File: "binlog.000001", Offset: afterRename}, nil
}

func (s *renamingSource) Aliases(column string) []event.Alias {
	if s.read.Load() < afterRename {
		return nil
	}
	return []event.Alias{{Schema: "shop", Table: "users", Column: column}}
}

func (*renamingSource) Origin(event.OriginSearch) (tablename.Name, bool) {
	return tablename.Name{}, false
}

func (s *renamingSource) Outlines(_ context.Context, _ []tablename.Ref, visit func(connector.Outline)) error {
	columns := []event.Column{{Name: "pin"}}
	visit(connector.Outline{Table: &event.Table{Schema: "shop", Name: "people", Columns: columns, Lineage: s}})
	visit(connector.Outline{Table: &event.Table{Schema: "shop", Name: "export", Columns: columns}})
	return nil
}

func TestUnreadRenameIsNoExposure(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		cfg := &config.Config{Destinations: []config.Destination{{
			Sinks: []config.Sink{{Columns: []config.ColumnRule{{Table: "shop.users", Exclude: []string{"pin"}}}}},
		}}}
		var log lockedbuf.Buffer
		source := new(renamingSource)
		watch := newExposureWatch(&settings{global: cfg, Destination: &cfg.Destinations[0]})
		go watch.run(t.Context(), source, slog.New(slog.NewTextHandler(&log, nil)))
		time.Sleep(time.Minute)
		source.read.Store(afterRename)
		time.Sleep(time.Minute)
		if text := log.String(); !strings.Contains(text, "unprotected in shop.export") || strings.Contains(text, "people") {
			t.Errorf("the log has: %s", text)
		}
		if got := watch.warnings(); len(got) != 1 || strings.Contains(got[0].Text, "people") || strings.Contains(log.String(), "matches no") {
			t.Errorf("the status has %q, and the log: %s", got, log.String())
		}
	})
}
