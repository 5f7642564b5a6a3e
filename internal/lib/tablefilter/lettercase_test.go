package tablefilter

import (
	"slices"
	"strings"
	"testing"

	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

func fromFields(t *testing.T, patterns string) *Filter {
	t.Helper()
	f, err := New(strings.Fields(patterns))
	if err != nil {
		t.Fatal(err)
	}
	return f
}

func TestLetterCaseFlags(t *testing.T) {
	for _, c := range []struct {
		patterns string
		takes    bool // Erp.Löhne
		miss     string
	}{
		{"erp.löhne", false, ""},
		{"(?i)erp.LÖHNE", true, ""},
		{"(?i)e?p.l*", true, ""},
		{"(?-i)Erp.Löhne", true, ""},
		{"Erp.* !Erp.Löhne", false, ""},
		{"Erp.* !erp.LÖHNE", false, "!erp.LÖHNE"},
		{"!erp.*", false, "!erp.*"},
		{"Erp.* !(?i)erp.löhne", false, ""},
		{"Erp.* !(?-i)erp.löhne", true, ""},
		{"Erp.* !erp.löhne Erp.Löhne", true, ""},
		{"Erp.* !Erp.L* !erp.löhne", false, ""},
		{"other.* !erp.löhne", false, ""},
	} {
		f := fromFields(t, c.patterns)
		if takes, miss := f.Match("Erp", "Löhne"), CaseMiss(f, tablename.Name{Schema: "Erp", Table: "Löhne"}); takes != c.takes || miss != c.miss {
			t.Errorf("%s: takes %t, miss %q", c.patterns, takes, miss)
		}
		if c.takes && (!f.MatchSchema("Erp") || !f.MayTake(One("Erp", "Löhne")) || !slices.ContainsFunc(f.Ranges(), One("Erp", "Löhne").Meets)) {
			t.Errorf("%s: an estimate omits the table", c.patterns)
		}
	}
	for _, pattern := range []string{"(?i)!a.b", "a.(?i)b", "(?i)(?-i)a.b", "(?i)"} {
		if Check([]string{pattern}) == nil {
			t.Errorf("%s is accepted", pattern)
		}
	}
}

func TestExactExclusionLeavesOtherSpellings(t *testing.T) {
	f := fromFields(t, "(?i)erp.* !(?-i)erp.*")
	if !f.Match("ERP", "t") || !f.MatchSchema("ERP") || len(f.Ranges()) != 1 || !f.MayTake(f.Ranges()[0]) {
		t.Error("ERP.t is omitted")
	}
}

// I5: a list keeps its stored identity only if it selects the same tables as in
// the versions whose exclusions were case-sensitive.
func TestIdentityFollowsMeaning(t *testing.T) {
	for patterns, same := range map[string]bool{"a.* b.T": true, "*.* !*._1*": true, "a.* !a.t": false} {
		saved := strings.Fields(patterns)
		if got := slices.Equal(Identity(saved), saved); got != same {
			t.Errorf("%s: the identity is kept: %t", patterns, got)
		}
		if pinned := MapExclusions(saved, Pin); !slices.Equal(Identity(pinned), saved) {
			t.Errorf("%s: pinned as %q, it has another identity", patterns, pinned)
		}
	}
}
