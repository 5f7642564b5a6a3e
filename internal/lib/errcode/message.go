package errcode

import (
	"regexp"
	"strings"
)

// commandSeparator starts the command that ends a stop.
const commandSeparator = " (recommended): "

// Message is an error in the parts that a terminal or the dashboard shows on separate lines.
// It travels as one line of text: in the log, in the admin API and in the saved failures.
type Message struct {
	Code    Code
	Problem string // with its location
	Fix     string
	Command string // ends the stop; only a stop has one
}

var leadingTag = regexp.MustCompile(`^\[([A-Z][A-Z0-9_]+)\] `)

// Parse splits the text of an error. It reverses [Message.String].
func Parse(text string) (m Message) {
	if tag := leadingTag.FindStringSubmatch(text); tag != nil {
		m.Code, text = Code(tag[1]), text[len(tag[0]):]
	}
	m.Problem, m.Fix = Split(text)
	// The last one, because a row's key comes earlier and may contain any text.
	if i := strings.LastIndex(m.Fix, commandSeparator+"binlogmq "); i > 0 {
		m.Fix, m.Command = m.Fix[:i], m.Fix[i+len(commandSeparator):]
	}
	return m
}

// String returns "[CODE] problem; fix: advice (recommended): command".
func (m Message) String() string {
	text := m.Problem
	if m.Code != "" {
		text = m.Code.Tag() + " " + text
	}
	if m.Fix != "" {
		text += fixSeparator + m.Hint()
	}
	return text
}

// Hint returns the fix and the command.
func (m Message) Hint() string {
	if m.Command == "" {
		return m.Fix
	}
	return m.Fix + commandSeparator + m.Command
}

// Advice completes the fix of a stop with the step that ends it.
type Advice struct {
	Action   string // such as "skip the transaction"
	Command  string
	Fallback bool // it applies if the error's own fix is impossible, not after that fix
}

// Apply adds the advice to the text of an error.
func (a Advice) Apply(text string) string {
	joint := ". Then "
	if _, fix := Split(text); fix == "" {
		joint = fixSeparator
	} else if a.Fallback {
		joint = ". Otherwise, "
	}
	return strings.TrimSuffix(text, ";") + joint + a.Action + commandSeparator + a.Command
}

// Advise adds advice to an error, in place of any that it has.
func Advise(err error, advice Advice) error {
	return &advised{WithoutAdvice(err), advice}
}

// WithoutAdvice undoes Advise.
func WithoutAdvice(err error) error {
	if e, ok := err.(*advised); ok {
		return e.error
	}
	return err
}

type advised struct {
	error
	advice Advice
}

func (e *advised) Unwrap() error { return e.error }
func (e *advised) Error() string { return e.advice.Apply(e.error.Error()) }
