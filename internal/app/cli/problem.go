package cli

import (
	"fmt"
	"io"
	"regexp"
	"strings"
	"unicode/utf8"

	"github.com/binlogmq/binlogmq/internal/lib/errcode"
)

// proseWidth is the length of a line of an error on a terminal. Commands are never wrapped.
const proseWidth = 100

// writeProblem shows an error on a terminal: a heading with the code, the problem, and the fix.
func writeProblem(w io.Writer, indent, heading, text string) {
	m := errcode.Parse(withoutControls(text))
	if m.Code != "" {
		heading += " " + m.Code.Tag()
	}
	fmt.Fprintln(w, indent+withoutControls(heading))
	indent += "  "
	writeWrapped(w, indent, m.Problem)
	switch {
	case m.Command != "":
		writeProse(w, indent, "Fix: "+m.Fix+" (recommended):")
		fmt.Fprintln(w, indent+"  "+m.Command)
	case m.Fix != "":
		writeProse(w, indent, "Fix: "+m.Fix)
	}
}

// quotedCommand matches a shell command with arguments, but not a quoted SQL identifier.
var quotedCommand = regexp.MustCompile("`((?:binlogmq|pulsar-admin|kafka-[a-z-]+\\.sh) [^`]{20,})`[.,;]?")

// writeProse wraps text, and gives each quoted command its own line, ready to paste.
func writeProse(w io.Writer, indent, text string) {
	next := 0
	for _, at := range quotedCommand.FindAllStringSubmatchIndex(text, -1) {
		writeWrapped(w, indent, text[next:at[0]])
		fmt.Fprintln(w, indent+"  "+text[at[2]:at[3]])
		next = at[1]
	}
	writeWrapped(w, indent, text[next:])
}

// unbreakable matches a word. It includes the spaces of quoted names, which a line break would change.
var unbreakable = regexp.MustCompile("(?:`[^`]*`|\\S)+")

func writeWrapped(w io.Writer, indent, text string) {
	line := ""
	for _, word := range unbreakable.FindAllString(text, -1) {
		if line != "" && utf8.RuneCountInString(indent+line+word) > proseWidth {
			fmt.Fprintln(w, indent+strings.TrimSuffix(line, " "))
			line = ""
		}
		line += word + " "
	}
	if line != "" {
		fmt.Fprintln(w, indent+strings.TrimSuffix(line, " "))
	}
}

// printError reports the error that ends a command.
func (a *app) printError(err error) {
	if _, isTerminal := terminalOf(a.errs); !isTerminal {
		fmt.Fprintf(a.errs, "binlogmq: %v\n", err)
		return
	}
	for i, line := range strings.Split(err.Error(), "\n") { // joined errors
		if i == 0 || errcode.Parse(line).Code != "" {
			writeProblem(a.errs, "", "binlogmq: failed", line)
		} else if m := errcode.Parse(line); m.Fix != "" {
			writeProblem(a.errs, "", "", line)
		} else {
			fmt.Fprintln(a.errs, "  "+withoutControls(line))
		}
	}
}

// printProse wraps text for a terminal, and keeps it on one line for a script.
func (a *app) printProse(indent, text string) {
	if a.outIsTerminal {
		writeProse(a.out, indent, withoutControls(text))
	} else {
		a.printf("%s%s", indent, withoutControls(text))
	}
}
