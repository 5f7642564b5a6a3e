package changedvalues

import (
	"fmt"
	"log/slog"
	"strings"
	"testing"
)

func TestListIsBoundedAndIgnoresTheLogLevel(t *testing.T) {
	var list List
	log := list.Attach(slog.New(slog.DiscardHandler)).With("sink", "out")
	for i := range 4 * maxListed {
		Report(log, "shop.t", fmt.Sprint("c", i/2), "rounded", "use text")
	}
	got := list.Warnings()
	if len(got) != maxListed+1 || !strings.Contains(got[1], "shop.t.c1: rounded") || !strings.Contains(got[maxListed], "more columns") {
		t.Errorf("got %q", got)
	}
}
