package transform

import (
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/binlogmq/binlogmq/test/testenv"
)

type realTable struct {
	name    string
	columns []string // name:type
}

func (t realTable) create() string {
	lengths := map[string]string{"varchar": "(9)", "varbinary": "(9)", "enum": "('a')"}
	var columns []string
	for _, column := range t.columns {
		name, kind, _ := strings.Cut(column, ":")
		columns = append(columns, "`"+name+"` "+kind+lengths[kind])
	}
	return "CREATE TABLE `" + t.name + "` (" + strings.Join(columns, ", ") + ")"
}

func (t realTable) names() (names []string) {
	for _, column := range t.columns {
		name, _, _ := strings.Cut(column, ":")
		names = append(names, name)
	}
	return names
}

// guessedBy10 is the test of release 1.0 for column rules.
func (t realTable) guessedBy10(original realTable) bool {
	return len(original.columns) >= 4 && !slices.ContainsFunc(original.columns, func(c string) bool { return !slices.Contains(t.columns, c) })
}

// Each table in turn gets a column rule and an exclusion, and the others are created afterwards. None is a copy,
// so each guess is a false alarm. Run it with -v for the counts.
func TestGuessesInRealSchemas(t *testing.T) {
	testenv.FullOnly(t)
	text, err := os.ReadFile("testdata/schemas.txt")
	if err != nil {
		t.Fatal(err)
	}
	applications := map[string][]realTable{}
	for line := range strings.Lines(string(text)) {
		if f := strings.Fields(line); f[0] != "#" {
			applications[f[0]] = append(applications[f[0]], realTable{f[1], f[2:]})
		}
	}
	var changed, held, before int
	for application, tables := range applications {
		for _, original := range tables {
			pattern := "shop." + original.name
			r := &savedReader{t: t, ruled: pattern, lists: [][]string{{"!" + pattern}}}
			others := slices.DeleteFunc(slices.Clone(tables), func(other realTable) bool { return other.name == original.name })
			r.log("%s; INSERT INTO %s", original.create(), original.name)
			for _, other := range others {
				r.log("%s", other.create())
			}
			r.restart()
			p := compile(t, Rules{Columns: []ColumnRule{{Table: pattern, Exclude: original.names()}}})
			for _, other := range others {
				table := r.outline("shop."+other.name, other.names()...)
				if other.guessedBy10(original) {
					before++
				}
				isHeld := NewExclusions(r.lists[0], nil).Hold(table) != nil
				if !isHeld && len(p.Inherited(table)) == 0 {
					continue
				}
				t.Logf("%s: %s inherits from %s; held back: %t", application, other.name, original.name, isHeld)
				if len(p.inheritedRules(table)) == 0 {
					t.Errorf("status would not show the guess about %s", other.name)
				}
				changed++
				if isHeld {
					held++
				}
			}
		}
	}
	t.Logf("%d tables are changed, and %d of them held back; 1.0 changed %d", changed, held, before)
	if changed == 0 || changed > 24 || held > 3 {
		t.Error("the guesses have changed; update this test and docs/guide/rules.md")
	}
}
