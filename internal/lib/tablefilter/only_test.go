package tablefilter

import (
	"slices"
	"testing"

	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

func TestOnlyExcludesWithoutHiding(t *testing.T) {
	patterns := []string{"shop.*", "!(?only)shop.Template", "!(?only)(?-i)shop.tmp_*", "!shop.cards"}
	f, err := New(patterns)
	if err != nil || Check(patterns) != nil {
		t.Fatal(err, Check(patterns))
	}
	if f.Match("shop", "template") || f.Match("shop", "tmp_a") || !f.Match("shop", "TMP_a") {
		t.Error("the flag has changed which tables are excluded")
	}
	if got := Exclusions(patterns).Patterns(); !slices.Equal(got, []string{"shop.cards"}) {
		t.Errorf("copies of %q are held back", got)
	}
	if got, want := Identity(patterns[:2]), Identity([]string{"shop.*", "!shop.Template"}); !slices.Equal(got, want) {
		t.Errorf("I5: the same tables are numbered as %q and as %q", got, want)
	}
	for _, misplaced := range []string{"(?only)shop.t", "!(?i)(?only)shop.t", "!shop.(?only)t"} {
		if Check([]string{misplaced}) == nil {
			t.Errorf("%s is accepted", misplaced)
		}
	}
}

func TestFamily(t *testing.T) {
	for table, want := range map[string]string{
		"orders_2027_01": "tenant_*.orders_*",
		"wp_2_comments":  "tenant_*.wp_*_comments",
		"s3":             "tenant_*.s3",
		"users_2fa":      "tenant_*.users_2fa",
		"log_1_2fa":      "tenant_*.log_*_2fa",
	} {
		if got := Family(tablename.Name{Schema: "tenant_7", Table: table}); got != want {
			t.Errorf("%s: got %s, want %s", table, got, want)
		}
	}
}
