package recovery

import (
	"cmp"
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/binlogmq/binlogmq/control/state"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
)

func TestUnknownCodeWaitsForAnOperator(t *testing.T) {
	if got := answers("OF_A_LATER_RELEASE"); got != "content retry" {
		t.Errorf("an unknown code has the answers %q", got)
	}
}

// answers returns a code's kind, its recommendation among all choices, and what holds for it.
func answers(code errcode.Code) string {
	var choices []Choice
	for _, name := range []string{Retry, Reconciled, Reset, ReloadSchema, Continue, Skip, Snapshot, Discard} {
		choices = append(choices, Choice{Name: name})
	}
	recommended := Recommend(state.Failure{Code: code}, choices)
	kindNames := strings.Fields("content external conflict epoch purge otherBinlog noCursor schemaHistory snapshotState otherState")
	text := fmt.Sprint(kindNames[code.Kind()], " ", cmp.Or(recommended.Choice, "edit"))
	add := func(name string, holds bool) {
		if holds {
			text += " " + name
		}
	}
	add("fallback", recommended.Fallback)
	add("onlyDelays", OnlyDelays(code))
	add("concernsNode", ConcernsNode(code.New("failed")))
	add("temporary", Temporary(code.New("failed")))
	return text
}

func TestPinnedAnswers(t *testing.T) {
	pinned, err := os.ReadFile("testdata/codes.txt")
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(string(pinned)) {
		code, want, _ := strings.Cut(strings.TrimSpace(line), " ")
		if got := answers(errcode.Code(code)); got != want {
			t.Errorf("%s: got %q, want %q", code, got, want)
		}
	}
}
