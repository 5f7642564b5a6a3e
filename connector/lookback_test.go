package connector

import (
	"testing"

	"github.com/binlogmq/binlogmq/connector/internal/source"
	"github.com/binlogmq/binlogmq/event"
)

func TestLookbackCoversWholeFilesUpToItsLimit(t *testing.T) {
	files := []source.BinlogFile{{Name: "b.1", Size: 100}, {Name: "b.2", Size: lookbackBytes}, {Name: "b.3", Size: 100}, {Name: "b.4", Size: 100}}
	for from, want := range map[string]string{"b.1": "b.1", "b.2": "b.1", "b.4": "b.2", "b.5": ""} {
		if got := lookbackFile(files, event.Position{File: from, Offset: 50}); got != want {
			t.Errorf("from %s: got %q, want %q", from, got, want)
		}
	}
}
