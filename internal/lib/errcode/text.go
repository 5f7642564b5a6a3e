package errcode

import (
	"errors"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// Line formats an error, which may be joined or nil, without line breaks.
func Line(err error) string {
	if err == nil {
		return ""
	}
	return oneLine(err.Error())
}

func oneLine(text string) string { return strings.ReplaceAll(text, "\n", "; ") }

// Text is Line, starting with the error's code if it has one.
func Text(err error) string { return Of(err).Prefix(Line(err)) }

// Join returns the text of a warning or an error. fix may be "".
func Join(problem, fix string) string {
	if fix == "" {
		return problem
	}
	return problem + fixSeparator + fix
}

var leadingTag = regexp.MustCompile(`^\[([A-Z][A-Z0-9_]+)\] `)

// Parse reads the text of a saved failure, or of an error or a warning from another process.
// For an error of this process, use [Describe].
func Parse(text string) *Message {
	m := &Message{}
	if tag := leadingTag.FindStringSubmatch(text); tag != nil {
		m.Code, text = Code(tag[1]), text[len(tag[0]):]
	}
	m.Problem, m.Fix, _ = strings.Cut(text, fixSeparator)
	// The last one, because a row's key comes earlier and may contain any text.
	if i := strings.LastIndex(m.Fix, commandSeparator+"binlogmq "); i > 0 {
		m.Fix, m.Command = m.Fix[:i], m.Fix[i+len(commandSeparator):]
	}
	return m
}

// Received turns the text of another process's errors, one on each line, into an error with
// that text. As with [Quote], their codes are not the code of the result.
func Received(text string) error {
	m := New(text)
	for line := range strings.SplitSeq(text, "\n") {
		m.quoted = errors.Join(m.quoted, Parse(line))
	}
	return m
}

var plainWord = regexp.MustCompile(`^[\w./-][\w./:@,=-]*$`)

// ShellWord quotes a word of a suggested command, unless a shell reads it as it is.
func ShellWord(word string) string {
	if plainWord.MatchString(word) {
		return word
	}
	return ShellQuote(word)
}

// ShellQuote is like [ShellWord], but also quotes a word that needs no quotes.
func ShellQuote(word string) string { return "'" + strings.ReplaceAll(word, "'", `'\''`) + "'" }

// Command returns a binlogmq command that can be pasted in any directory. config is the path
// of the configuration. flags has pairs of a name and a value. Empty values are left out.
func Command(name, config string, flags ...string) string {
	if abs, err := filepath.Abs(config); err == nil && config != "" {
		config = abs
	}
	text := "binlogmq " + name
	for flag := range slices.Chunk(append([]string{"-c", config}, flags...), 2) {
		if flag[1] != "" {
			text += " " + flag[0] + " " + ShellWord(flag[1])
		}
	}
	return text
}
