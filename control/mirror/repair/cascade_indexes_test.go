package repair

import (
	"log/slog"
	"strings"
	"testing"

	"github.com/binlogmq/binlogmq/control/mirror/index"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

func TestOnlyAnIndexThatIsGivenUpWarns(t *testing.T) {
	var out strings.Builder
	s := newIndexSet(nil, slog.New(slog.NewTextHandler(&out, nil)), indexProgress{})
	s.discard(index.ErrUnusable)
	if log := out.String(); !strings.Contains(log, "discarded") || strings.Contains(log, "level=WARN") {
		t.Errorf("an index that is built again has logged:\n%s", log)
	}
	for range 2 {
		s.doWithout(tablename.Name{}, index.ErrUnusable)
	}
	if log := out.String(); strings.Count(log, "level=WARN") != 1 || !strings.Contains(log, "TMPDIR") {
		t.Errorf("want one warning with a fix:\n%s", log)
	}
}
