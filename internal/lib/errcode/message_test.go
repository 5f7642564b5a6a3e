package errcode

import (
	"errors"
	"fmt"
	"io"
	"strings"
	"testing"
)

func TestDescribeFindsThePartsUnderAnyWrapper(t *testing.T) {
	cause := FileOpenFailed.Errorf("cannot open %s: %w", "a", io.EOF).WithFix("create it")
	const problem = "cannot open a: EOF"
	for name, c := range map[string]struct {
		err  error
		want Message
	}{
		"nil":          {nil, Message{}},
		"plain":        {io.EOF, Message{Problem: "EOF"}},
		"bare":         {cause, Message{Code: FileOpenFailed, Problem: problem, Fix: "create it"}},
		"wrapped":      {fmt.Errorf("sink a: %w", cause), Message{Problem: "sink a: [FILE_OPEN_FAILED] " + problem, Fix: "create it"}},
		"joined":       {errors.Join(cause, io.EOF), Message{Code: FileOpenFailed, Problem: problem, Fix: "create it\nEOF"}},
		"with a cure":  {Edit.Mark(cause), Message{Code: FileOpenFailed, Problem: problem, Fix: "create it"}},
		"hidden by %v": {SinkFailed.Errorf("%v", New("full").WithFix("empty it")), Message{Code: SinkFailed, Problem: "full", Fix: "empty it"}},
		"quoted":       {Quote(errors.Join(io.EOF, New("full").WithFix("stop\nstart"))), Message{Problem: "EOF; full", Fix: "stop; start"}},
		"two fixes":    {Errorf("%w", cause).WithFix("retry"), Message{Code: FileOpenFailed, Problem: problem, Fix: "create it; fix: retry"}},
		"located":      {&Message{Problem: "lost", Err: io.EOF, Location: "at 4", Fix: "look"}, Message{Problem: "lost: EOF (at 4)", Fix: "look"}},
	} {
		got := Describe(c.err)
		if *got != c.want {
			t.Errorf("%s: got %#v, want %#v", name, *got, c.want)
		}
		if c.err != nil && *Parse(c.err.Error()) != *got {
			t.Errorf("%s: another node reads %q differently", name, c.err)
		}
	}
}

func TestRowKeyIsNoFix(t *testing.T) {
	const problem = `key {"id":"a; fix: b"} is too long`
	if got := Describe(New(problem).WithFix("shorten it")); got.Problem != problem || got.Fix != "shorten it" {
		t.Errorf("got %#v", *got)
	}
}

func TestFlattenMatchesText(t *testing.T) {
	err := fmt.Errorf("sink a: %w", errors.Join(io.EOF, FileOpenFailed.New("gone").WithFix("stop\nstart")))
	want := Message{Code: FileOpenFailed, Problem: "sink a: EOF; gone", Fix: "stop; start"}
	if got := Flatten(err); *got != want || got.Error() != Text(err) {
		t.Errorf("got %#v for %q", *got, Text(err))
	}
}

func TestErrorWithoutACodeHidesNoOther(t *testing.T) {
	if got := Of(errors.Join(New("full"), SinkFailed.New("failed"))); got != SinkFailed {
		t.Errorf("got %q", got)
	}
}

func TestQuoteHidesCodeAndCause(t *testing.T) {
	if err := Quote(SinkFailed.Wrap(io.EOF)); Of(err) != "" || errors.Is(err, io.EOF) {
		t.Errorf("%q is visible", err)
	}
}

func TestStandardFixComesFromTheReference(t *testing.T) {
	if got, want := AdminReadOnly.New("refused").Error(), "[ADMIN_READ_ONLY] refused; fix: remove admin.read_only, and restart"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
	if got := Describe(AdminReadOnly.New("refused").WithFix("wait")).Fix; got != "wait" {
		t.Errorf("the error's own fix became %q", got)
	}
	for code, fix := range standardFixes {
		if strings.Contains(fix, "](") || strings.HasSuffix(fix, " ") {
			t.Errorf("%s: %q is not a plain sentence", code, fix)
		}
	}
}

// The stops of these codes recommend a reload.
func TestReferenceAsksForNoRestartAfterAnEdit(t *testing.T) {
	for _, e := range All() {
		if e.Code.Has(NeedsEdit) && strings.Contains(strings.ToLower(e.Fix), "restart") {
			t.Errorf("%s: %s", e.Code, e.Fix)
		}
	}
}
