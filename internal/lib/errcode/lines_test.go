package errcode

import (
	"errors"
	"fmt"
	"io"
	"strings"
	"testing"
)

func TestLinesAgreeWithParse(t *testing.T) {
	stop := func(code Code, command string) error {
		return Advise(code.New("lost").WithFix("look"), Advice{Action: "retry", Command: command})
	}
	joined := errors.Join(stop(SinkFailed, "binlogmq run"), stop(FileOpenFailed, "binlogmq reload"), io.EOF, New("full").WithFix("stop\nstart"))
	for name, err := range map[string]error{
		"joined":   joined,
		"quoted":   CLIFailed.Errorf("sink a: %v", joined),
		"received": CLIFailed.Wrap(fmt.Errorf("refused: %w", Received(joined.Error()))),
	} {
		got, lines := Lines(err), strings.Split(err.Error(), "\n")
		if len(got) != len(lines) {
			t.Fatalf("%s: got %d lines, want %d", name, len(got), len(lines))
		}
		for i, line := range lines {
			if *got[i] != *Parse(line) {
				t.Errorf("%s: got %#v for %q", name, *got[i], line)
			}
		}
	}
}

func TestReceivedKeepsTheTextAndHidesTheCode(t *testing.T) {
	const text = "[SINK_FAILED] full; fix: empty it\nEOF"
	if err := Received(text); err.Error() != text || Of(err) != "" {
		t.Errorf("got %q with code %q", err, Of(err))
	}
}
