package binlog

import (
	"bytes"
	"regexp"
	"slices"
	"strings"
)

// matcher searches a text for any of several patterns, in any letter case. One expression for all
// of them takes about a second per MiB, so each runs only if the text has the word that it requires.
type matcher []wordPattern

type wordPattern struct {
	word    []byte
	pattern *regexp.Regexp
}

// newMatcher takes lowercase words. In the form "BEFORE<word>AFTER", regular expressions surround one.
func newMatcher(patterns ...string) (m matcher) {
	for _, pattern := range patterns {
		word, _, _ := strings.Cut(pattern[strings.Index(pattern, "<")+1:], ">")
		pattern = strings.Replace(pattern, "<"+word+">", word, 1)
		m = append(m, wordPattern{[]byte(word), regexp.MustCompile(pattern)})
	}
	return m
}

// Match reports whether text matches one of the patterns.
func (m matcher) Match(text []byte) bool {
	text = bytes.ToLower(text)
	return slices.ContainsFunc(m, func(p wordPattern) bool { return bytes.Contains(text, p.word) && p.pattern.Match(text) })
}
