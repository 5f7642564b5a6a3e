package drift

import (
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/binlogmq/binlogmq/event"
)

// The names are stored, so the test spells them out.
func TestCausesOfEachTrait(t *testing.T) {
	for trait, want := range map[Trait]string{
		RemovesRows:  "partition_drop truncate",
		RewritesRows: "alter drop exchange partition_drop rename truncate",
		EmptiesTopic: "cluster_changed topic_recreated",
		Routine:      "alter audit drop rename",
		HidesUpdates: "assumed_stored audit lost_position messages_lost skipped unlogged",
		LosesEvents:  "assumed_stored lost_position messages_lost oversized skipped topic_recreated unlogged",
		VoidsProofs:  "cluster_changed lost_position",
		LeavesKeys:   "cascade drop exchange partition_drop truncate",
		NeedsStrict:  "alter assumed_stored cluster_changed exchange messages_lost rename topic_recreated",
	} {
		var causes []string
		for cause := range traits {
			if HasTrait(cause, trait) {
				causes = append(causes, string(cause))
			}
		}
		slices.Sort(causes)
		if got := strings.Join(causes, " "); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestCommandOfEachCause(t *testing.T) {
	for want, causes := range map[string]string{
		"verify --repair --strict":                "topic_recreated cluster_changed",
		"verify --repair --delete-extra --strict": "assumed_stored messages_lost alter rename exchange from_a_later_release",
		"verify --repair --delete-extra":          "cascade truncate partition_drop key_change skipped lost_position unlogged audit partitions_added oversized fill partial_row",
	} {
		for cause := range strings.FieldsSeq(causes) {
			if got := commandAfter(event.DriftCause(cause)); got != want {
				t.Errorf("%s: got %q, want %q", cause, got, want)
			}
		}
	}
}

func TestUnknownCauseAllowsNothing(t *testing.T) {
	f := newFixture(t)
	f.apply(Event{Table: orders, Cause: "from_a_later_release"})
	f.restart()
	table := f.Of(orders, "orders")
	if table.HasPendingRemoval() || table.HasTrait(RewritesRows|EmptiesTopic) || !table.hasMissedChanges() {
		t.Error("it allows more than other causes")
	}
	for _, demand := range []Trait{HidesUpdates, LosesEvents, VoidsProofs, NeedsStrict, LeavesKeys} {
		if !table.HasTrait(demand) {
			t.Errorf("it lacks the trait %b", demand)
		}
	}
}

func TestEachCauseHasTraits(t *testing.T) {
	source, err := os.ReadFile("../../../event/drift.go")
	if err != nil {
		t.Fatal(err)
	}
	declared := regexp.MustCompile(`DriftCause = "(\w+)"`).FindAllSubmatch(source, -1)
	for _, match := range declared {
		if _, listed := traits[event.DriftCause(match[1])]; !listed {
			t.Errorf("the cause %s needs a row in causes.go", match[1])
		}
	}
	if len(declared) != len(traits) {
		t.Errorf("package event declares %d causes, and the table has %d", len(declared), len(traits))
	}
}
