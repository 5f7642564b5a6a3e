package logonce

import (
	"log/slog"
	"strings"
	"testing"
)

func TestOnlyIdenticalWarningsAreDropped(t *testing.T) {
	var out strings.Builder
	log := Filter(slog.New(slog.NewTextHandler(&out, nil)))
	for range 2 {
		Warn(log.With("sink", "a"), "condition", "topic", 1)
		Warn(log.With("sink", "a"), "condition", "topic", 2)
		Warn(log.With("sink", "b"), "condition", "topic", 1)
		log.Warn("event")
	}
	if text := out.String(); strings.Count(text, "condition") != 3 || strings.Count(text, "event") != 2 {
		t.Error(text)
	}
}
