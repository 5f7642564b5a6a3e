package bridge

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/binlogmq/binlogmq/bridge/encode"
	"github.com/binlogmq/binlogmq/bridge/transform"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/sink"
)

// savedByVersion1 returns the output settings as 0.2 saved them.
func savedByVersion1(t *testing.T, change func(*Options)) []byte {
	r := *testBridge(t, change).Recipe()
	if r.Semantics = 0; !r.Rules.IsZero() {
		r.Semantics = 1
	}
	return built(json.Marshal(r))
}

func TestOnlyAffectedSinksGetNewSemantics(t *testing.T) {
	for name, c := range map[string]struct {
		change   func(*Options)
		affected bool
	}{
		"no rules":              {func(o *Options) { o.Tables, o.Filter = []string{"shop.*"}, "shop.t" }, false},
		"route":                 {func(o *Options) { o.Rules.Routes = []transform.Route{{Table: "shop.t", Topic: "x"}} }, false},
		"skip":                  {func(o *Options) { o.Rules.Filters = []transform.FilterRule{{Skip: []string{"delete"}}} }, false},
		"destination exclusion": {func(o *Options) { o.Tables = []string{"!shop.t"} }, true},
		"sink exclusion":        {func(o *Options) { o.Filter = "shop.*, !shop.t" }, true},
		"column rule":           {func(o *Options) { o.Rules = userRules("") }, true},
		"destination columns":   {func(o *Options) { o.Rules.Captured = []transform.ColumnRule{{Table: "shop.t", Exclude: []string{"v"}}} }, true},
		"condition":             {func(o *Options) { o.Rules.Filters = []transform.FilterRule{{Where: "n > 0"}} }, true},
	} {
		saved, now := savedByVersion1(t, c.change), testBridge(t, c.change)
		if affected := now.Fingerprint() != encode.Fingerprint(saved); affected != c.affected {
			t.Errorf("%s: a new epoch: %t", name, affected)
		}
		if now.Recipe().digest() != encode.Fingerprint(saved) {
			t.Errorf("%s: an upgraded node seems to have other settings", name)
		}
		for _, text := range [][]byte{saved, now.Recipe().encode()} {
			o := testOptions(nil)
			must(t, built(ParseRecipe(text)).Follow(&o))
			if again := o.recipe().encode(); string(again) != string(text) {
				t.Errorf("%s: a replay saves %s, not %s", name, again, text)
			}
		}
	}
}

// I5: after an upgrade, a replay gives each message its old sequence, but its
// content obeys the rules as they are now understood.
func TestReplayKeepsLetterCaseOfVersion1(t *testing.T) {
	configure := func(o *Options) {
		o.Rules.Filters = []transform.FilterRule{{Table: "shop.users", Skip: []string{"insert"}}}
		o.Rules.Columns = []transform.ColumnRule{{Table: "shop.users", Mask: []string{"v"}, MaskLength: 1}}
	}
	var h history
	h.begin()
	e := h.rows(testTable(t, "Users", true), change{nil, &testRow{1, "private", 0}})
	published := func(o Options) (all string) {
		built(built(NewPreviewer(o)).Preview(t.Context(), e, func(m *sink.Message) { all += fmt.Sprintf("%s\n", m.Value) }))
		return all
	}
	if got := published(testOptions(configure)); got != "" {
		t.Errorf("the filter misses the table: %s", got)
	}
	o := testOptions(nil)
	must(t, built(ParseRecipe(savedByVersion1(t, configure))).Follow(&o))
	o.Successor = testBridge(t, configure).Recipe()
	if got := published(o); !strings.Contains(got, "1,*,0") {
		t.Errorf("the replay has %q", got)
	}
}

func TestWithheldRowsKeepTheirSemantics(t *testing.T) {
	var old Withheld
	must(t, json.Unmarshal([]byte(`{"tables":["!shop.t"],"filter":"!shop.u","until":7}`), &old))
	if s := old.restore(); s.Tables[0] != "!(?-i)shop.t" || s.Filter != "!(?-i)shop.u" {
		t.Errorf("restored as %+v", s)
	}
	now := savedWithheld(encode.Withheld{Tables: old.Tables})
	if now.Semantics != transform.Semantics || now.restore().Tables[0] != "!shop.t" {
		t.Errorf("saved as %+v", now)
	}
}

// stateOfVersion1 returns a state as 0.2 saved it at a graceful shutdown.
func stateOfVersion1(t *testing.T, change func(*Options)) *State {
	saved := savedByVersion1(t, change)
	return built(ParseState(fmt.Appendf(nil, `{"v":3,"epoch":1,"clean":true,"fingerprint":%q,"recipe":%s}`, encode.Fingerprint(saved), saved)))
}

func withConditions(conditions ...string) func(*Options) {
	return func(o *Options) {
		for _, where := range conditions {
			o.Rules.Filters = append(o.Rules.Filters, transform.FilterRule{Table: "shop.t", Where: where})
		}
	}
}

func TestNewSemanticsKeepTheEpoch(t *testing.T) {
	filter, exclusion := withConditions("n > 0"), func(o *Options) { o.Tables = []string{"!shop.t"} }
	columns := func(o *Options) { o.Rules = userRules("") }
	for name, c := range map[string]struct {
		before, after func(*Options)
		clean, keeps  bool
	}{
		"filter":                {filter, filter, true, true},
		"column rule":           {columns, columns, true, true},
		"after a crash":         {filter, filter, false, false},
		"edited":                {filter, withConditions("n > 1"), true, false},
		"destination exclusion": {exclusion, exclusion, true, false},
	} {
		st := stateOfVersion1(t, c.before)
		st.Clean = c.clean
		plan := built(PlanEpoch(st, event.Position{}, EpochFacts{Fingerprint: testBridge(t, c.after).Fingerprint()}))
		if (plan.Reason == "") != c.keeps {
			t.Errorf("%s: %+v", name, plan)
		}
	}
}

func TestEarlierFiltersLastUntilEdited(t *testing.T) {
	st := stateOfVersion1(t, withConditions("a == 1.1", "b == 1.1"))
	for i, step := range []struct {
		settings *Recipe
		want     int
	}{
		{built(ParseRecipe(st.Recipe)), 2}, // a replay
		{testBridge(t, withConditions("c == 1.1", "b == 1.1", "a == 1.1")).Recipe(), 2},
		{testBridge(t, withConditions("a == 1.1", "b == 1.2")).Recipe(), 1},
		{testBridge(t, withConditions("a == 1.1", "b == 1.1")).Recipe(), 1},
	} {
		st.Moved()
		st.nextEpoch(step.settings)
		if st = built(ParseState(built(st.Encode()))); len(st.EarlierFilters) != step.want {
			t.Errorf("step %d: %v", i, st.EarlierFilters)
		}
	}
}
