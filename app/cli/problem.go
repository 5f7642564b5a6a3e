package cli

import (
	"fmt"
	"io"
	"regexp"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
)

// proseWidth is the length of a line of an error on a terminal. Commands are never wrapped.
const proseWidth = 100

// writeProblem is writeMessage for the text of a saved failure, or from the running process.
func writeProblem(w io.Writer, indent, heading, text string) {
	writeMessage(w, indent, heading, errcode.Parse(withoutControls(text)))
}

// writeMessage shows an error on a terminal: a heading with the code, the problem, and the fix.
func writeMessage(w io.Writer, indent, heading string, m *errcode.Message) {
	if m.Code != "" {
		heading += " " + m.Code.Tag()
	}
	fmt.Fprintln(w, indent+withoutControls(heading))
	indent += "  "
	writeWrapped(w, indent, withoutControls(m.Problem))
	fix := "Fix: " + withoutControls(m.Fix)
	switch {
	case m.Command != "":
		writeProse(w, indent, fix+" (recommended):")
		fmt.Fprintln(w, indent+"  "+withoutControls(m.Command))
	case m.Fix != "":
		writeProse(w, indent, fix)
	}
}

const tools = `(?:binlogmq|pulsar-admin|kafka-[a-z-]+\.sh)`

// printedCommand matches a shell command with arguments that is quoted, or that ends a text.
var printedCommand = regexp.MustCompile("`(" + tools + " [^`]{20,})`[.,;]?" +
	`|(?:^|: |\brun )(` + tools + `(?: (?:[\w./:@=+-]|,\S|'[^']*'|"[^"]*"|\\')+){2,})$`)

// writeProse wraps text, and gives each command its own line, ready to paste.
func writeProse(w io.Writer, indent, text string) {
	next := 0
	for _, at := range printedCommand.FindAllStringSubmatchIndex(text, -1) {
		proseEnd, command := at[0], at[2:4]
		if quoted := command[0] >= 0; !quoted {
			proseEnd, command = at[4], at[4:6]
		}
		writeWrapped(w, indent, text[next:proseEnd])
		fmt.Fprintln(w, indent+"  "+text[command[0]:command[1]])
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
	writeErrors(a.errs, "binlogmq: failed", err)
}

// writeErrors shows joined errors, which have a line each.
func writeErrors(w io.Writer, heading string, err error) {
	for i, m := range errcode.Lines(err) {
		if i == 0 || m.Code != "" {
			writeMessage(w, "", heading, m)
		} else if m.Fix != "" {
			writeMessage(w, "", "", m)
		} else {
			fmt.Fprintln(w, "  "+withoutControls(m.Problem))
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

// printUnder prints an error under a heading. A script gets the problem and the fix on one line each.
func (a *app) printUnder(heading, text string) {
	if a.outIsTerminal {
		writeProblem(a.out, "", heading, text)
		return
	}
	a.printf("%s", withoutControls(heading))
	a.printProblem("", text, admin.PastError{}, time.Time{})
}

// errorOf returns the error of a destination or sink for printing. A terminal shows their names in a
// heading. A piped line names its destination, because grep drops the heading.
func (a *app) errorOf(text, destination, sink string) string {
	if a.outIsTerminal {
		return withoutSubject(text, destination, sink)
	}
	name := "pipeline " + destination
	m := errcode.Parse(text)
	if text == "" || strings.Contains(m.Problem, name) { // the fix gets another line
		return text
	}
	return m.Code.Prefix(name + ": " + text)
}

// withoutSubject removes from an error the names that its heading shows. sink may be "".
func withoutSubject(text, destination, sink string) string {
	m, name := errcode.Parse(text), "pipeline "+destination
	prefixes := []string{name + ": ", "sink " + sink + ": ", name + ", sink " + sink + ": ", "reading stopped: ", "stopped: ", "stopped "}
	for before := ""; before != m.Problem; {
		before = m.Problem
		for _, prefix := range prefixes {
			m.Problem = strings.TrimPrefix(m.Problem, prefix)
		}
	}
	m.Problem = strings.NewReplacer(" ("+name+")", "", "("+name+", ", "(").Replace(m.Problem)
	return m.Error()
}
