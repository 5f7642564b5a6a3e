package errcode

import (
	"path/filepath"
	"regexp"
	"slices"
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

var plainWord = regexp.MustCompile(`^[\w./-][\w./:@,=-]*$`)

// ShellWord quotes a word of a suggested command, unless a shell reads it as it is.
func ShellWord(word string) string {
	if plainWord.MatchString(word) {
		return word
	}
	return "'" + strings.ReplaceAll(word, "'", `'\''`) + "'"
}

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
