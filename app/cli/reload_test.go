package cli

import (
	"strings"
	"testing"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
)

func TestReloadPrintsEachCommandOnItsOwnLine(t *testing.T) {
	var out strings.Builder
	a := &app{out: &out}
	a.printReload(admin.ReloadResult{Warnings: []string{errcode.Join("two topics expire messages", "compact a\ncompact b")}})
	if want := "warning: two topics expire messages\n          compact a\n          compact b\n"; !strings.Contains(out.String(), want) {
		t.Errorf("got\n%swant\n%s", &out, want)
	}
}
