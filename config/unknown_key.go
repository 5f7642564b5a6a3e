package config

import (
	"reflect"
	"regexp"
	"strings"

	"github.com/binlogmq/binlogmq/internal/lib/errcode"

	"github.com/binlogmq/binlogmq/internal/lib/syntax/spelling"
)

var keyForm = regexp.MustCompile(`^[A-Za-z][\w.-]{0,63}$`)

// unknownKey describes an entry that is not one of names, the keys of a section of type t.
// YAML reads parts of a password as keys in {password:secret} and {password: sec,ret}, so
// the name is shown only if it is clearly a key.
func unknownKey(section string, t reflect.Type, e entry, names []string, afterSecret bool) problem {
	p := problem{code: errcode.ConfigUnknownKey, line: e.line, key: childKey(section, e.name)}
	valid := "valid keys: " + strings.Join(names, ", ")
	if keyForm.MatchString(e.name) {
		if similar := closest(e.name, names); similar != "" {
			p.text = "unknown key; did you mean " + similar + "?"
			return p
		}
		if !isNull(e.value) && !afterSecret {
			if parents := sectionsWith(t, e.name); len(parents) > 0 {
				valid = "it belongs under " + strings.Join(parents, " or ")
			}
			p.text = "unknown key; " + valid
			return p
		}
	}
	p.key = section
	p.text = "unknown key (not shown, as it may contain a secret)"
	p.fix = "put a space after each colon and quote values that contain a comma; " + valid
	return p
}

// sectionsWith returns the direct subsections of t that have a key.
func sectionsWith(t reflect.Type, key string) (sections []string) {
	for field := range t.Fields() {
		name, inner := field.Tag.Get("yaml"), field.Type
		if inner.Kind() == reflect.Pointer || inner.Kind() == reflect.Slice {
			inner = inner.Elem()
		}
		if name == "" || inner.Kind() != reflect.Struct {
			continue
		}
		for child := range inner.Fields() {
			if child.Tag.Get("yaml") == key {
				sections = append(sections, name)
			}
		}
	}
	return sections
}

// closest returns the name that typed is a misspelling of, or "".
func closest(typed string, names []string) (best string) {
	limit := min(2, len(typed)/2)
	for _, name := range names {
		if distance := spelling.Distance(foldName(typed), foldName(name)); distance <= limit {
			best, limit = name, distance-1
		}
	}
	return best
}
