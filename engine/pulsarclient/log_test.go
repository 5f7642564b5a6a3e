package pulsarclient

import (
	"log/slog"
	"strings"
	"testing"
)

func TestClientLogOmitsMessageContent(t *testing.T) {
	var out strings.Builder
	l := newClientLog(slog.New(slog.NewTextHandler(&out, &slog.HandlerOptions{Level: slog.LevelDebug})))
	l.Debugf("sending %s", "secret")
	l.WithField("properties", "secret").WithFields(map[string]any{"key": "secret"}).Error("failed")
	if text := out.String() + l.LastError().Error(); strings.Contains(text, "secret") || !strings.Contains(text, "failed") {
		t.Errorf("got %q", text)
	}
}
