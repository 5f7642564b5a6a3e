package servers

import (
	"testing"

	"github.com/binlogmq/binlogmq/connector/internal/source"
)

func TestDistance(t *testing.T) {
	w := &Watcher{files: []source.BinlogFile{{Name: "b.000001", Size: 100}, {Name: "b.000002", Size: 200}, {Name: "b.000003", Size: 300}}}
	for _, c := range []struct {
		file   string
		at     uint64
		source string
		end    uint64
		bytes  uint64
		behind bool
	}{
		{"", 0, "", 0, 0, false}, {"b.000003", 50, "b.000003", 60, 10, true}, {"b.000003", 60, "b.000003", 60, 0, false}, {"b.000003", 70, "b.000003", 60, 0, false},
		{"b.000001", 40, "b.000003", 60, 60 + 200 + 60, true}, {"b.000002", 200, "b.000003", 60, 60, true}, {"b.000004", 4, "b.000003", 60, 0, false},
	} {
		w.report.File, w.report.Offset, w.report.SourceFile, w.report.SourceAt = c.file, c.at, c.source, c.end
		if n, behind := w.distance(); n != c.bytes || behind != c.behind {
			t.Errorf("%+v: %d, %v", c, n, behind)
		}
	}
}
