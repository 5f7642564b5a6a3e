// Package errcode defines the stable codes of errors that stop a command, a
// destination or a sink. "make docs" generates docs/reference/errors.md
// from the definitions. A released code is never renamed or reused.
//
// An error is a [Message], which keeps its code, problem, location, fix and command apart:
//
//	errcode.FileOpenFailed.Errorf("cannot open %s: %w", path, err).WithFix("check file.path")
//
// Wrap and join it like any other error, but with %w: the %v of package fmt keeps only its text. [Of] and
// [Describe] return the parts again. The text, "[CODE] problem, location; fix: advice", is for
// output. Only a saved failure and another process deliver errors as text, which [Parse] and [Received] read.
package errcode

import (
	"cmp"
	"maps"
	"slices"
	"strings"
)

// Code identifies a kind of failure, for example SOURCE_BINLOG_PURGED. Its
// first word names the component.
type Code string

// Entry describes a code in the error reference. Its texts are Markdown,
// with links relative to docs/reference.
type Entry struct {
	Code    Code
	Class   Class
	Problem string
	Fix     string // empty if the advice that the reference gives for the whole class is enough
}

var entries = map[Code]Entry{}

func define(code Code, class Class, problem, fix string) Code {
	if _, defined := entries[code]; defined {
		panic("errcode: duplicate code " + code)
	}
	entries[code] = Entry{code, class, problem, fix}
	return code
}

var standardFixes = map[Code]string{}

// defineStandard is define for a code whose errors share a fix. The first sentence of fix is
// that standard fix, so it must not have a link. Only the reference shows the other sentences.
func defineStandard(code Code, class Class, problem, fix string) Code {
	sentence, _, _ := strings.Cut(strings.ReplaceAll(fix, "`", "")+" ", ". ")
	standardFixes[code] = strings.ToLower(sentence[:1]) + sentence[1:]
	return define(code, class, problem, fix)
}

// StandardFix returns the fix that errors with this code have unless they name their own, or "".
func (c Code) StandardFix() string { return standardFixes[c] }

// All returns every definition, sorted by code.
func All() []Entry {
	return slices.SortedFunc(maps.Values(entries), func(a, b Entry) int { return cmp.Compare(a.Code, b.Code) })
}

// Tag returns the code as it appears in a message: "[CODE]".
func (c Code) Tag() string { return "[" + string(c) + "]" }

// Prefix moves the code to the start of message, or adds it there. The empty
// code leaves message unchanged.
func (c Code) Prefix(message string) string {
	if c == "" {
		return message
	}
	return c.Tag() + " " + c.Omit(message)
}

// Omit removes the code from a message that is shown under that code.
func (c Code) Omit(message string) string { return strings.ReplaceAll(message, c.Tag()+" ", "") }
