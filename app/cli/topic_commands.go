package cli

import (
	"fmt"
	"io"
	"strings"

	"github.com/binlogmq/binlogmq/internal/lib/errcode"
)

// cutTopicCommands splits a warning whose fix is the block of commands for a mirror's topics.
// It returns any other warning whole.
func cutTopicCommands(warning string) (problem, commands string) {
	if !strings.Contains(warning, errcode.MirrorTopicSettings.Tag()) {
		return warning, ""
	}
	m := errcode.Parse(warning)
	return m.Summary(), m.Hint()
}

// writeCommands prints a block that can be pasted, so its lines have no label and are never wrapped.
func writeCommands(w io.Writer, commands string) {
	for line := range strings.Lines(commands) {
		fmt.Fprintln(w, "          "+withoutControls(line))
	}
}
