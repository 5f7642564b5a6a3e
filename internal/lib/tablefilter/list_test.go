package tablefilter

import (
	"slices"
	"strings"
	"testing"

	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

func FuzzList(f *testing.F) {
	for _, name := range []string{"t", "a,b", `a\,b`, `a\`, ",", "a, b"} {
		f.Add(name)
	}
	f.Fuzz(func(t *testing.T, name string) {
		pattern := Literal(tablename.Name{Schema: "shop", Table: strings.TrimSpace(name)})
		want := []string{pattern, "!shop.*", pattern}
		if got := SplitList(JoinList(want...) + ", ,"); !slices.Equal(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	})
}
