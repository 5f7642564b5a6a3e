package transform

import (
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"cel.dev/cel-go/common/ast"
	"cel.dev/cel-go/common/operators"
	"cel.dev/cel-go/common/types"

	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/lists"
	"github.com/binlogmq/binlogmq/internal/lib/syntax/listing"
)

// Warning describes a valid condition that probably selects other rows than intended.
type Warning struct{ Problem, Fix string }

// Warnings returns the warnings about the conditions of f, which may be nil.
func (f *Filter) Warnings() []Warning {
	if f == nil {
		return nil
	}
	return f.warnings
}

// maxWarnings limits the warnings about one condition, which may have a long list.
const maxWarnings = 5

func (b *binder) warn(w Warning) {
	if len(b.warnings) < maxWarnings {
		b.warnings = lists.AppendNew(b.warnings, w)
	}
}

// warnAboutPartialDate checks an operand of a comparison of dates. A partial date
// sorts before each date that begins with it, which suits only date >= it and date < it.
func (b *binder) warnAboutPartialDate(operator string, e ast.Expr, onLeft bool) {
	text, _ := e.AsLiteral().(types.String)
	suitable := []string{operators.GreaterEquals, operators.Less}
	if onLeft {
		suitable = []string{operators.LessEquals, operators.Greater}
	}
	switch {
	case !partialDate.MatchString(string(text)):
	case len(text) == len("2026-1"):
		b.warn(Warning{fmt.Sprintf("'%s' is compared as text, and its month has one digit", text), "write the month with two digits"})
	case !slices.Contains(suitable, operator):
		b.warn(Warning{
			fmt.Sprintf("'%s' is compared as text, so it is less than every date that begins with it", text),
			fmt.Sprintf("write a whole date, or use startsWith('%s')", text),
		})
	}
}

// warnAboutFloats checks the bound operands of a comparison that tests for equality.
func (b *binder) warnAboutFloats(operator string, operands []ast.Expr) {
	i := slices.IndexFunc(operands, func(e ast.Expr) bool {
		c := b.columnOf(e)
		return c != nil && c.Class == event.ClassFloat && declaredDecimals(c) < 0
	})
	if i < 0 || b.legacy || operator == operators.Less || operator == operators.Greater {
		return
	}
	name := b.columnOf(operands[i]).Name
	for _, e := range operands {
		literal, _ := e.AsLiteral().(types.Double)
		stored := float32(literal)
		if float64(stored) == float64(literal) || math.Abs(float64(stored)) >= math.MaxFloat32 {
			continue
		}
		effect := "so no row equals it"
		if b.earlier {
			effect = "so no row will equal it once this filter from release 0.2 is edited"
		}
		b.warn(Warning{
			fmt.Sprintf("the FLOAT column %s cannot hold %v exactly, %s", name, literal, effect),
			fmt.Sprintf("use the bounds of this range: %[1]s > %[2]s && %[1]s < %[3]s", name, floatBound(stored, -1), floatBound(stored, 1)),
		})
	}
}

// maxListedMembers limits the values of an ENUM or SET in a warning.
const maxListedMembers = 20

// warnAboutMembers checks a literal against the values of an ENUM or SET, if the bound operands are such a pair.
func (b *binder) warnAboutMembers(column, literal ast.Expr, possible func(*event.Column, string) bool) {
	text, _ := literal.AsLiteral().(types.String)
	if text == "" { // an empty SET, or an ENUM after an invalid write
		return
	}
	c := b.columnOf(column)
	if c == nil || !hasClass(c, event.ClassEnum, event.ClassSet) || len(c.Members) == 0 || possible(c, string(text)) {
		return
	}
	members := "'" + strings.Join(c.Members[:min(len(c.Members), maxListedMembers)], "', '") + "'"
	members += listing.More(len(c.Members) - maxListedMembers)
	kind, fix := "ENUM", "use one of its values, in the same letter case: "
	if c.Class == event.ClassSet {
		kind, fix = "SET", "use its values in the same letter case and order, joined by commas without spaces: "
	}
	b.warn(Warning{fmt.Sprintf("no value of the %s column %s matches '%s'", kind, c.Name, text), fix + members})
}

// refuseOtherCase fails if a literal misses a value of an ENUM or SET only by letter case. SQL would
// match them, so status != 'Draft' would publish the rows that it should hide. A condition may have
// both spellings, so that it fits the table before and after an ALTER TABLE.
func (b *binder) refuseOtherCase(column, literal ast.Expr) {
	text, _ := literal.AsLiteral().(types.String)
	c := b.columnOf(column)
	if b.legacy || b.earlier || b.saved { // I5: a replay selects the rows that the saved settings did
		return
	}
	if text == "" || c == nil || !hasClass(c, event.ClassEnum, event.ClassSet) || canEqual(c, string(text)) {
		return
	}
	meant := spellAsMembers(c, string(text))
	if canEqual(c, meant) && !b.hasLiteral(meant) {
		b.failf("'%s' matches no value of column %s, because letter case matters", text, c.Name).
			WithFixf("write '%s'; or, if tables or their versions differ, list both spellings; or, if it should match nothing, compare string(%s)", meant, c.Name)
	}
}

// spellAsMembers gives text the letter case of the values of an ENUM or SET column.
func spellAsMembers(c *event.Column, text string) string {
	parts := []string{text}
	if c.Class == event.ClassSet {
		parts = strings.Split(text, ",")
	}
	for i, part := range parts {
		if at := slices.IndexFunc(c.Members, func(member string) bool { return strings.EqualFold(member, part) }); at >= 0 {
			parts[i] = c.Members[at]
		}
	}
	return strings.Join(parts, ",")
}

// hasLiteral reports whether the condition has text in quotes.
func (b *binder) hasLiteral(text string) bool {
	source := string(b.source)
	return strings.Contains(source, "'"+text+"'") || strings.Contains(source, `"`+text+`"`)
}

// canEqual reports whether text is a value of an ENUM or SET column.
func canEqual(c *event.Column, text string) bool {
	if c.Class == event.ClassEnum {
		return slices.Contains(c.Members, text)
	}
	rest := c.Members
	for part := range strings.SplitSeq(text, ",") {
		i := slices.Index(rest, part)
		if i < 0 {
			return false
		}
		rest = rest[i+1:]
	}
	return true
}

// canContain reports whether text may be part of a value of an ENUM or SET column.
func canContain(c *event.Column, text string) bool {
	all := strings.Join(c.Members, ",")
	return !slices.ContainsFunc(strings.Split(text, ","), func(part string) bool { return !strings.Contains(all, part) })
}

// floatBound returns a short number between v and the next FLOAT in a direction.
func floatBound(v float32, direction int) string {
	next := float64(math.Nextafter32(v, float32(math.Inf(direction))))
	middle, distance := (float64(v)+next)/2, math.Abs(next-float64(v))
	for digits := 1; ; digits++ {
		text := strconv.FormatFloat(middle, 'g', digits, 64)
		if rounded, _ := strconv.ParseFloat(text, 64); math.Abs(rounded-middle) < distance/4 {
			return text
		}
	}
}
