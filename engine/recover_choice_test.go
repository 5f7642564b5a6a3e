package engine

import (
	"errors"
	"log/slog"
	"testing"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/control/mirror/drift"
	"github.com/binlogmq/binlogmq/control/recovery"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
)

func TestUnknownChoiceIsRefusedWithoutAStop(t *testing.T) {
	cfg := newConfig(t, config.Destination{
		Name: "shop", Source: config.Source{Address: []string{"127.0.0.1:1"}, User: "u"}, Sinks: []config.Sink{fileSink(t, "out")},
	})
	e, err := New(cfg, Options{Logger: slog.New(slog.DiscardHandler)})
	must(t, err)
	_, err = e.Recover(t.Context(), "shop", admin.RecoverRequest{Choice: "skpi"})
	if !errors.Is(err, admin.ErrOrder) || errcode.Of(err) != errcode.ControlChoiceInvalid {
		t.Error(err)
	}
	must(t, e.Shutdown(t.Context()))

	for _, choice := range append([]string{"", drift.Differ}, recovery.Names...) {
		must(t, recovery.CheckName(choice))
	}
}
