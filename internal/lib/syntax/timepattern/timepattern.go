// Package timepattern formats dates and times with a subset of the patterns of
// Java's DateTimeFormatter.
//
// The patterns are not translated to Go's layouts, which cannot quote a literal such as "1" or "Jan".
package timepattern

import (
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/binlogmq/binlogmq/internal/lib/encoding/inttext"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
)

// Kind lists the fields that the values of a type have.
type Kind string

// The kinds of MySQL's types.
const (
	Date      Kind = "yyyy MM dd"
	Time      Kind = "HH mm ss S SS SSS SSSS SSSSS SSSSSS"
	Datetime       = Date + " " + Time
	Timestamp      = Datetime + " XXX"
)

// A field is the index of its letter in letters.
const (
	letters  = "yMdHmsSX"
	literal  = -1
	fraction = 6
	offset   = 7

	offsetLayout = "Z07:00"
)

// nanoseconds has the unit of a fraction with that many digits.
var nanoseconds = [...]int{1e9, 1e8, 1e7, 1e6, 1e5, 1e4, 1e3}

type part struct {
	field int
	text  string // a literal, or a field's letters, whose number is its width
}

// Pattern is an immutable, parsed pattern.
type Pattern struct {
	text      string
	parts     []part
	zone      *time.Location
	digits    int  // of the fraction
	ambiguous bool // two different seconds can have the same text
}

// Token matches quoted text, a run of one supported letter, a run of other letters, or any other character.
var Token = regexp.MustCompile(`(?s)'(?:[^']|'')*'|y+|M+|d+|H+|m+|s+|S+|X+|[^[:^alpha:]yMdHmsSX]+|.`)

var reserved = regexp.MustCompile(`^[][{}#a-zA-Z]`)

// maxLength is far more than any useful pattern has. Every date of every row repeats its literals.
const maxLength = 256

// Check reports why a pattern may not be configured. It is stricter than [Parse], which
// must keep accepting saved patterns for their replay.
func Check(text string, kind Kind) error {
	if utf8.RuneCountInString(text) > maxLength {
		return errcode.Errorf("the pattern has over %d characters", maxLength).WithFix("shorten it")
	}
	p, err := Parse(text, kind, time.UTC)
	if err != nil {
		return err
	}
	varies := func(p part) bool { return p.field != literal && p.field != offset }
	if text != "" && !slices.ContainsFunc(p.parts, varies) {
		return errcode.Errorf("%q has no field, so every value would become the same text", text).WithFixf("use Java's letters: %s", kind)
	}
	return nil
}

// Parse returns a pattern that shows times in a zone.
func Parse(text string, kind Kind, zone *time.Location) (*Pattern, error) {
	p := &Pattern{text: text, zone: zone}
	fields := strings.Fields(string(kind))
	tokens := Token.FindAllString(text, -1)
	for _, token := range tokens {
		field := literal
		switch {
		case slices.Contains(fields, token):
			field = strings.IndexByte(letters, token[0])
		case reserved.MatchString(token):
			return nil, errcode.Errorf("%q is not supported for this type", token).WithFixf("use %s, and put other text in single quotes", kind)
		case token == "'":
			return nil, errcode.New("a quote is not closed").WithFix("close it, or write '' for a literal quote")
		case token == "''":
			token = "'"
		case token[0] == '\'':
			token = strings.ReplaceAll(token[1:len(token)-1], "''", "'")
		}
		if field == fraction {
			p.digits = max(p.digits, len(token))
		}
		p.parts = append(p.parts, part{field, token})
	}
	p.ambiguous = slices.ContainsFunc(fields, func(field string) bool {
		missing := field[0] != 'S' && !slices.Contains(tokens, field)
		return missing && (field != "XXX" || repeatsTimes(zone))
	})
	return p, nil
}

// repeatsTimes reports whether a zone sets its clocks back within the range of TIMESTAMP.
func repeatsTimes(zone *time.Location) bool {
	const step = 6 * 24 * 60 * 60 // no zone has kept an offset for fewer days
	_, previous := time.Unix(0, 0).In(zone).Zone()
	for second := int64(0); second < 1<<32; second += step {
		_, current := time.Unix(second, 0).In(zone).Zone()
		if current < previous {
			return true
		}
		previous = current
	}
	return false
}

// Loses reports whether two values with that many fractional digits can have the same text.
func (p *Pattern) Loses(digits int) bool { return p.ambiguous || p.digits < digits }

// String returns the text that the pattern was parsed from.
func (p *Pattern) String() string { return p.text }

// Append appends the text of t. Like Java, it cuts a fraction without rounding. Unlike
// Java, it writes the year 0 as 0000, so that it differs from the year 1.
func (p *Pattern) Append(dst []byte, t time.Time) []byte {
	t = t.In(p.zone)
	year, month, day := t.Date()
	hour, minute, second := t.Clock()
	values := [...]int{year, int(month), day, hour, minute, second}
	for _, part := range p.parts {
		width := len(part.text)
		switch part.field {
		case literal:
			dst = append(dst, part.text...)
		case offset:
			dst = t.AppendFormat(dst, offsetLayout)
		case fraction:
			dst = inttext.AppendFixed(dst, uint64(t.Nanosecond()/nanoseconds[width]), width)
		default:
			dst = inttext.AppendFixed(dst, uint64(values[part.field]), width)
		}
	}
	return dst
}

// Read returns a time that has the given text. It is the original one unless the pattern Loses.
func (p *Pattern) Read(text string) (t time.Time, ok bool) {
	values := [offset]int{2000, 1, 1} // for missing fields; a leap year
	zones := []*time.Location{p.zone}
	rest := text
	// Malformed fields need no checks here, because they fail the final comparison.
	for _, part := range p.parts {
		width := len(part.text)
		if part.field == offset {
			width = len("+01:00")
			if strings.HasPrefix(rest, "Z") {
				width = 1
			}
		}
		if len(rest) < width {
			return t, false
		}
		n, _ := strconv.Atoi(rest[:width])
		switch part.field {
		case literal:
		case offset: // it chooses between the two instants of a repeated local time
			shown, _ := time.ParseInLocation(offsetLayout, rest[:width], time.UTC)
			zones = append(zones, shown.Location())
		case fraction:
			values[fraction] = max(values[fraction], n*nanoseconds[width])
		default:
			values[part.field] = n
		}
		rest = rest[width:]
	}
	for _, zone := range zones {
		t = time.Date(values[0], time.Month(values[1]), values[2], values[3], values[4], values[5], values[fraction], zone)
		if string(p.Append(nil, t)) == text {
			return t, true
		}
	}
	return t, false
}
