package errcode

import (
	"errors"
	"fmt"
	"io"
	"regexp"
	"testing"
)

func TestWrapMovesTheSpecificCodeToTheFront(t *testing.T) {
	cause := Code("FILE_GONE").Errorf("write: %w", io.EOF)
	err := Code("SINK_FAILED").Wrap(fmt.Errorf("sink a: %w", cause))
	if got, want := err.Error(), "[FILE_GONE] sink a: write: EOF"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
	if Of(err) != "FILE_GONE" || !errors.Is(err, io.EOF) {
		t.Errorf("the code or the cause is lost: %q", Of(err))
	}
	if got := Of(Code("SINK_FAILED").Wrap(io.EOF)); got != "SINK_FAILED" {
		t.Errorf("an error without a code got %q", got)
	}
}

func TestDefinitionsAreCompleteAndUnique(t *testing.T) {
	form := regexp.MustCompile(`^[A-Z]+(_[A-Z0-9]+)+$`)
	seen := map[Code]bool{}
	for _, e := range All() {
		if seen[e.Code] || !form.MatchString(string(e.Code)) || e.Problem == "" || e.Fix == "" {
			t.Errorf("duplicate or incomplete definition: %+v", e)
		}
		seen[e.Code] = true
	}
}

func TestAdvicePrecedesManualCursorEdits(t *testing.T) {
	for fix, want := range map[string]string{
		"raise the limit": "failed; fix: raise the limit; or run: recover",
		"stop, and run `binlogmq cursor set " + SinkFlag + "`": "failed; fix: run: recover; without recover: stop, and run `binlogmq cursor set --sink a`",
	} {
		if got := Advise(errors.New("failed; fix: "+fix), "a", "or run: recover").Error(); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
