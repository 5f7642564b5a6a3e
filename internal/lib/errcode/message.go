package errcode

import (
	"cmp"
	"errors"
	"fmt"
	"strings"
)

const (
	fixSeparator     = "; fix: "
	commandSeparator = " (recommended): "
)

// Message is an error in its parts, all of which are optional. An error type that callers
// must recognize, such as a stop of the source, embeds it and sets Fix directly.
type Message struct {
	Code     Code
	Problem  string
	Err      error  // the cause, whose text follows Problem
	Location string // if the problem does not name it
	Fix      string
	Command  string // ends the stop; only a stop has one

	quoted   error // its text is part of this one's, but it is no cause
	fallback bool  // see Advice
	cure     Cure
}

// New returns an error without a code of its own. Use it for one that has a fix.
func New(problem string) *Message { return &Message{Problem: problem} }

// Errorf is like New, and formats the problem as fmt.Errorf does. An error among args keeps
// its fix even with %v, which hides its code and its causes.
func Errorf(format string, args ...any) *Message {
	m := &Message{Err: fmt.Errorf(format, args...)}
	for _, arg := range args {
		if err, ok := arg.(error); ok && !errors.Is(m.Err, err) {
			m.quoted = errors.Join(m.quoted, err)
		}
	}
	return m
}

// Quote returns err on one line and with its fix, but hides its code and its causes.
func Quote(err error) *Message { return &Message{Problem: Line(err), quoted: err} }

// New returns an error with this code. Its fix is the code's standard fix, if there is one.
func (c Code) New(problem string) *Message {
	return &Message{Code: c, Problem: problem, Fix: c.StandardFix()}
}

// Errorf is like New, and formats the problem as [Errorf] does.
func (c Code) Errorf(format string, args ...any) *Message {
	m := Errorf(format, args...)
	m.Code, m.Fix = c, c.StandardFix()
	return m
}

// Wrap returns err with a code at the start of its message. A code that err
// already has is more specific than c, so it is kept. Wrap(nil) is nil.
func (c Code) Wrap(err error) error {
	if err == nil {
		return nil
	}
	return &Message{Code: cmp.Or(Of(err), c), Err: err}
}

// WithFix sets the fix of an error that has just been created, and returns that error.
func (m *Message) WithFix(fix string) error {
	m.Fix = fix
	return m
}

// WithFixf is WithFix with a format.
func (m *Message) WithFixf(format string, args ...any) error {
	return m.WithFix(fmt.Sprintf(format, args...))
}

// Error returns "[CODE] problem: cause (location); fix: advice (recommended): command".
func (m *Message) Error() string {
	if m.Command == "" {
		return m.Code.Prefix(Join(m.Detail(), m.Fix))
	}
	joint := ". Then "
	if Describe(m.Err).Fix == "" {
		joint = fixSeparator
	} else if m.fallback {
		joint = ". Otherwise, "
	}
	return m.Code.Prefix(strings.TrimSuffix(m.Detail(), ";") + joint + m.Hint())
}

// Detail returns the problem with its cause and its location.
func (m *Message) Detail() string {
	text := m.Problem
	if m.Err != nil {
		if text != "" {
			text += ": "
		}
		text += m.Err.Error()
	}
	if m.Location != "" {
		text += " (" + m.Location + ")"
	}
	return text
}

// Summary is Detail, starting with the code.
func (m *Message) Summary() string { return m.Code.Prefix(m.Detail()) }

// Hint returns the fix and the command.
func (m *Message) Hint() string {
	if m.Command == "" {
		return m.Fix
	}
	return m.Fix + commandSeparator + m.Command
}

// ErrorCode returns Code or, if that is empty, the code of the cause.
func (m *Message) ErrorCode() string { return string(cmp.Or(m.Code, Of(m.Err))) }

// Unwrap returns the cause.
func (m *Message) Unwrap() error { return m.Err }

func (m *Message) message() *Message { return m }

// Of returns the outermost code in err's tree, or "". An error type that does not embed
// Message provides its code with the method ErrorCode() string.
func Of(err error) Code {
	for _, coded := range each[interface{ ErrorCode() string }](err) {
		if code := coded.ErrorCode(); code != "" {
			return Code(code)
		}
	}
	return ""
}

// Describe returns the parts of any error, however it was wrapped or joined. They are empty for nil.
//
// A wrapper such as fmt.Errorf("sink a: %w", err) offers its own words only as text. So the
// problem is err's text up to the first fix that an error in its tree holds, and the rest is the
// fix. Other words that look like a fix, as in a row's key, are part of the problem.
// So is the code, if a wrapper has put words before it. [Flatten] moves it to Code.
func Describe(err error) *Message {
	if err == nil {
		return &Message{}
	}
	return describe(err.Error(), Of(err), holders(err))
}

// Lines is Describe for each line of an error, which is usually one of several joined errors.
func Lines(err error) (lines []*Message) {
	all := holders(err)
	for line := range strings.SplitSeq(err.Error(), "\n") {
		var code Code
		for _, e := range all {
			if strings.HasPrefix(line, Of(e).Tag()) {
				code = Of(e)
			}
		}
		lines = append(lines, describe(line, code, all))
	}
	return lines
}

// describe cuts text after the code, and at the first fix that one of the errors holds.
func describe(text string, code Code, all []holder) *Message {
	m := &Message{}
	if rest, leads := strings.CutPrefix(text, code.Tag()+" "); leads {
		m.Code, text = code, rest
	}
	m.Problem = text
	for _, e := range all {
		part := e.message()
		fix, _, _ := strings.Cut(part.Hint(), "\n") // a wrapper may have joined the lines
		if end := strings.Index(text, fixSeparator+fix); fix != "" && end >= 0 && end < len(m.Problem) {
			m.Problem, m.Fix = text[:end], text[end+len(fixSeparator):]
		}
		if strings.Contains(text, part.Command) {
			m.Command = cmp.Or(m.Command, part.Command)
		}
	}
	if fix, ends := strings.CutSuffix(m.Fix, commandSeparator+m.Command); ends {
		m.Fix = fix
	} else {
		m.Command = "" // other text follows it, so it stays in the fix
	}
	return m
}

// Flatten is Describe for a single line that starts with the code, like [Text].
func Flatten(err error) *Message {
	m := Describe(Of(err).Wrap(err))
	m.Problem, m.Fix = oneLine(m.Problem), oneLine(m.Fix)
	return m
}

// holder is a Message, or an error that embeds one.
type holder interface {
	error
	message() *Message
}

// holders returns those in err's tree, and those that they quote.
func holders(err error) (all []holder) {
	for _, e := range each[holder](err) {
		all = append(all, e)
		all = append(all, holders(e.message().quoted)...)
	}
	return all
}

// each returns the errors of type T in err's tree, in the order in which errors.As tries them.
func each[T any](err error) (found []T) {
	if match, ok := err.(T); ok {
		found = append(found, match)
	}
	switch wrapper := err.(type) {
	case interface{ Unwrap() error }:
		found = append(found, each[T](wrapper.Unwrap())...)
	case interface{ Unwrap() []error }:
		for _, cause := range wrapper.Unwrap() {
			found = append(found, each[T](cause)...)
		}
	}
	return found
}
