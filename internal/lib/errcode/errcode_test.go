package errcode

import (
	"errors"
	"fmt"
	"io"
	"math/bits"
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

func TestDefinitionsAreComplete(t *testing.T) {
	form := regexp.MustCompile(`^[A-Z]+(_[A-Z0-9]+)+$`)
	for _, e := range All() {
		if !form.MatchString(string(e.Code)) || e.Problem == "" {
			t.Errorf("incomplete definition: %+v", e)
		}
		if outlook := e.Class & (NeedsEdit | NeverReadable | RarelyReadable); bits.OnesCount16(uint16(outlook)) > 1 {
			t.Errorf("%s has traits that exclude each other", e.Code)
		}
	}
}

func TestAdviceCompletesTheFix(t *testing.T) {
	for _, c := range []struct {
		fix      string
		fallback bool
		want     string
	}{
		{"", false, "resume"},
		{"raise it", false, "raise it. Then resume"},
		{"restore it", true, "restore it. Otherwise, resume"},
		{"key (recommended): binlogmq retire", false, "key (recommended): binlogmq retire. Then resume"},
	} {
		advice := Advice{Action: "resume", Command: "binlogmq run", Fallback: c.fallback}
		cause := SinkFailed.New("failed").WithFix(c.fix)
		err := Advise(Advise(cause, advice), advice)
		want := Message{Code: SinkFailed, Problem: "failed", Fix: c.want, Command: "binlogmq run"}
		for _, got := range []*Message{Describe(err), Parse(err.Error()), Parse(advice.Apply(cause.Error()))} {
			if *got != want {
				t.Errorf("got %#v, want %#v", *got, want)
			}
		}
	}
}

func FuzzParse(f *testing.F) {
	f.Add("[SINK_FAILED] failed; fix: raise it. Then retry (recommended): binlogmq run")
	f.Fuzz(func(t *testing.T, text string) {
		m := Parse(text)
		want := m.Code.Prefix(text) // the code is shown once
		if got := m.Error(); got != want && got+fixSeparator != want {
			t.Errorf("%q became %q", text, got)
		}
	})
}
