package errcode

import (
	"regexp"
	"strings"
)

// fixSeparator starts the advice in a message.
const fixSeparator = "; fix: "

// Line formats an error, which may be joined or nil, without line breaks.
func Line(err error) string {
	if err == nil {
		return ""
	}
	return strings.ReplaceAll(err.Error(), "\n", "; ")
}

// Text is Line, starting with the error's code if it has one.
func Text(err error) string { return Of(err).Prefix(Line(err)) }

// Split separates the problem in a message from its advice, which may be "".
func Split(message string) (problem, fix string) {
	problem, fix, _ = strings.Cut(message, fixSeparator)
	return problem, fix
}

// SinkFlag stands for the sink in a fix, where the error's author does not know it.
const SinkFlag = "--sink NAME"

// Advise adds advice to an error. Advice that starts with "or " precedes a fix that
// edits cursors by hand, and follows any other. Unless sink is "", it completes each [SinkFlag].
func Advise(err error, sink, advice string) error { return &advised{err, sink, advice} }

type advised struct {
	error
	sink, advice string
}

func (e *advised) Unwrap() error { return e.error }

func (e *advised) Error() string {
	text := e.error.Error()
	if e.sink != "" {
		text = strings.ReplaceAll(text, SinkFlag, "--sink "+e.sink)
	}
	command, isChoice := strings.CutPrefix(e.advice, "or ")
	switch problem, fix, found := strings.Cut(text, fixSeparator); {
	case found && isChoice && strings.Contains(fix, "`binlogmq cursor "): // one command instead of several
		return problem + fixSeparator + command + "; without recover: " + fix
	case found:
		return text + "; " + e.advice
	}
	return text + fixSeparator + command
}

var plainWord = regexp.MustCompile(`^[\w./-][\w./:@,=-]*$`)

// ShellWord quotes a word of a suggested command, unless a shell reads it as it is.
func ShellWord(word string) string {
	if plainWord.MatchString(word) {
		return word
	}
	return "'" + strings.ReplaceAll(word, "'", `'\''`) + "'"
}
