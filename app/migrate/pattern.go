package migrate

import (
	"errors"
	"fmt"
	"regexp"
	"regexp/syntax"
	"slices"
	"strings"

	canalfilter "github.com/binlogmq/binlogmq/internal/lib/canal/filter"
	"github.com/binlogmq/binlogmq/internal/lib/tablefilter"
)

// The originals select tables and columns with regular expressions over dotted
// names. An expression is first expanded into shapes: strings in which these
// control characters are wildcards. Each shape is then split into its names.
const (
	anyOne    = "\x01" // .
	anyRun    = "\x02" // .*
	anyFilled = "\x03" // .+
	textStart = "\x04" // ^
	textEnd   = "\x05" // $

	maxShapes    = 1024
	maxShapeSize = 1024 // bytes; far above a topic prefix and three names
	maxWildcards = 16
	maxClassSize = 16
)

var errInexact = errors.New("has no exact form with * and ?; list the names with --set, or pass --widen to match more names")

// expand returns the shapes that together match the same names as a regular expression.
func expand(expr string, widen bool) ([]string, error) {
	tree, err := syntax.Parse(strings.ReplaceAll(expr, "(?i)", ""), syntax.Perl)
	if err != nil {
		return nil, errors.New("is not valid in RE2, which has no lookaround or backreferences")
	}
	shapes, err := expandTree(tree.Simplify(), widen)
	for i := range shapes {
		shapes[i] = outerAnchors.ReplaceAllString(shapes[i], "")
	}
	// An anchor in the middle of a name never matches.
	return slices.DeleteFunc(shapes, func(s string) bool { return strings.ContainsAny(s, textStart+textEnd) }), err
}

func expandTree(re *syntax.Regexp, widen bool) ([]string, error) {
	switch re.Op {
	case syntax.OpEmptyMatch:
		return []string{""}, nil
	case syntax.OpBeginText:
		return []string{textStart}, nil
	case syntax.OpEndText:
		return []string{textEnd}, nil
	case syntax.OpLiteral:
		if text := string(re.Rune); re.Flags&syntax.FoldCase != 0 { // as in [Ss]hop
			return []string{strings.ToLower(text), text}, nil
		}
		return []string{string(re.Rune)}, nil
	case syntax.OpAnyChar, syntax.OpAnyCharNotNL, syntax.OpCharClass:
		if widen || matchesAnyCharacter(re) {
			return []string{anyOne}, nil
		}
		return expandClass(re.Rune)
	case syntax.OpStar, syntax.OpPlus:
		if !widen && !matchesAnyCharacter(re.Sub[0]) {
			return nil, errInexact
		} else if re.Op == syntax.OpPlus {
			return []string{anyFilled}, nil
		}
		return []string{anyRun}, nil
	case syntax.OpCapture, syntax.OpConcat, syntax.OpAlternate, syntax.OpQuest:
		return expandGroup(re, widen)
	}
	return nil, errInexact
}

func matchesAnyCharacter(re *syntax.Regexp) bool {
	return re.Op == syntax.OpAnyChar || re.Op == syntax.OpAnyCharNotNL || re.String() == `[^\.]`
}

func expandClass(ranges []rune) (shapes []string, err error) {
	for bounds := range slices.Chunk(ranges, 2) {
		for r := bounds[0]; r <= bounds[1]; r++ {
			if shapes = append(shapes, string(r)); len(shapes) > maxClassSize {
				return nil, errInexact
			}
		}
	}
	return shapes, nil
}

func expandGroup(re *syntax.Regexp, widen bool) (shapes []string, err error) {
	if re.Op == syntax.OpConcat || re.Op == syntax.OpQuest {
		shapes = []string{""}
	}
	for _, sub := range re.Sub {
		next, err := expandTree(sub, widen)
		if err != nil {
			return nil, err
		}
		switch {
		case re.Op != syntax.OpConcat:
			shapes = append(shapes, next...)
		case len(shapes)*len(next) > maxShapes || longest(shapes)+longest(next) > maxShapeSize:
			return nil, errInexact
		default:
			shapes = product(shapes, "", next)
		}
		if len(shapes) > maxShapes {
			return nil, errInexact
		}
	}
	return shapes, nil
}

func longest(texts []string) (n int) {
	for _, text := range texts {
		n = max(n, len(text))
	}
	return n
}

// product joins every head with every tail.
func product(heads []string, separator string, tails []string) (all []string) {
	for _, head := range heads {
		for _, tail := range tails {
			all = append(all, head+separator+tail)
		}
	}
	return all
}

// splitShape returns the ways to read a shape as n dot-separated names. People
// rarely escape dots, so a lone wildcard is the preferred separator, and a run
// spans names only where it must.
func splitShape(shape string, n int) [][]string {
	for runs := range n {
		if ways := splitWithRuns(shape, n, runs); len(ways) > 0 {
			return ways
		}
	}
	return nil
}

// splitWithRuns takes at most the given number of separators from runs.
func splitWithRuns(shape string, n, runs int) (ways [][]string) {
	if runs < 0 || shape == "" || n == 1 && strings.Contains(shape, ".") {
		return nil
	} else if n == 1 {
		return [][]string{{glob(shape)}}
	}
	for i := 0; i < len(shape) && (i == 0 || shape[i-1] != '.') && len(ways) < maxShapes; i++ {
		head, tail, left := shape[:i], shape[i+1:], runs
		if c := shape[i : i+1]; c == anyRun || c == anyFilled {
			head, tail, left = head+anyRun, anyRun+tail, runs-1
		} else if c != "." && c != anyOne || head == "" {
			continue
		}
		for _, rest := range splitWithRuns(tail, n-1, left) {
			ways = append(ways, append([]string{glob(head)}, rest...))
		}
	}
	return ways
}

var (
	globSyntax   = strings.NewReplacer(anyOne, "?", anyRun, "*", anyFilled, "?*", `\`, `\\`, "*", `\*`, "?", `\?`, "!", `\!`, ".", `\.`)
	outerAnchors = regexp.MustCompile("^(" + anyRun + "*" + textStart + ")+|(" + textEnd + anyRun + "*)+$")
	repeatedRuns = regexp.MustCompile(anyRun + "+")
	wildcard     = regexp.MustCompile("[" + anyOne + anyRun + anyFilled + "]")
)

// glob writes the shape of one name in binlogmq's pattern syntax.
func glob(shape string) string {
	if shape == anyFilled {
		return "*"
	}
	return globSyntax.Replace(repeatedRuns.ReplaceAllString(shape, anyRun))
}

// names translates an expression of option o into patterns for n dot-separated names.
func (t *translator) names(o *option, expr string, n int) (all [][]string) {
	if !t.spend(stepsPerMatch * len(expr)) {
		return nil
	}
	shapes, err := expand(expr, false)
	if errors.Is(err, errInexact) && t.in.Widen {
		shapes, err = expand(expr, true)
		t.warn("%s: the wildcards for %s match more names; compare the tables that binlogmq check lists", o.Option, expr)
	}
	if slices.ContainsFunc(shapes, func(s string) bool { return len(wildcard.FindAllString(s, -1)) > maxWildcards }) {
		err = errors.New("has too many wildcards")
	}
	if err != nil {
		t.spend(stepsPerExpansion)
		o.reject(fmt.Sprintf("%s %v", expr, err))
		return nil
	}
	for _, shape := range shapes {
		all = append(all, splitShape(shape, n)...)
		if strings.HasPrefix(o.key, "column.") {
			// In Debezium, .*.password also hides old_password, which must stay hidden.
			all = append(all, splitShape(strings.ReplaceAll(shape, anyRun+anyOne, anyFilled), n)...)
		}
	}
	if !t.spend(stepsPerPattern * max(len(shapes), len(all))) {
		return nil
	}
	return all
}

// patterns is like names, with each pattern joined by dots.
func (t *translator) patterns(o *option, expr string, n int) (all []string) {
	for _, parts := range t.names(o, expr, n) {
		all = append(all, strings.Join(parts, "."))
	}
	all = unique(all)
	if len(all) == 0 && !o.Fatal && t.spend(stepsPerPattern) {
		t.warn("%s: %s is left out, because it cannot match a %s", o.Option, expr, [...]string{"name", "database.table", "database.table.column"}[n-1])
	}
	return all
}

// patternList translates an option's comma-separated expressions.
func (t *translator) patternList(o *option, n int) (all []string) {
	for _, expr := range canalfilter.Split(o.value) {
		if expr = strings.TrimSpace(expr); expr != "" {
			all = append(all, t.patterns(o, expr, n)...)
		}
	}
	return unique(all)
}

// includeList is patternList for an option that selects everything by default.
func (t *translator) includeList(o *option, n int) []string {
	if o.value == "" {
		return []string{"*" + strings.Repeat(".*", n-1)}
	}
	all := t.patternList(o, n)
	if len(all) == 0 {
		o.reject("matches nothing; tables need the form database.table")
	}
	return all
}

// unique removes the later copies of each item.
func unique(list []string) []string {
	seen := map[string]bool{}
	return slices.DeleteFunc(list, func(item string) bool {
		duplicate := seen[item]
		seen[item] = true
		return duplicate
	})
}

func exclusions(patterns []string) []string { return product([]string{"!"}, "", patterns) }

func isLiteral(pattern string) bool { return !strings.ContainsAny(pattern, `*?\`) }

// tableRange returns the tables of a pattern, ignoring case as Debezium does.
func tableRange(pattern string) tablefilter.Range {
	f, err := tablefilter.New([]string{strings.ToLower(pattern)})
	if err != nil || len(f.Ranges()) == 0 {
		return tablefilter.Range{}
	}
	return f.Ranges()[0]
}

func (t *translator) tableRanges(patterns []string) (ranges []tablefilter.Range) {
	if t.spend(stepsPerPattern / 10 * len(patterns)) {
		for _, pattern := range patterns {
			ranges = append(ranges, tableRange(pattern))
		}
	}
	return ranges
}

// covers reports whether each of the tables is within one of the patterns.
func (t *translator) covers(patterns, tables []string) bool {
	outer := t.tableRanges(patterns)
	return !slices.ContainsFunc(t.tableRanges(tables), func(table tablefilter.Range) bool {
		return t.spend(len(outer)/2) && !slices.ContainsFunc(outer, table.Within)
	})
}

// overlaps reports whether a table can match both lists.
func (t *translator) overlaps(a, b []string) bool {
	others := t.tableRanges(b)
	return slices.ContainsFunc(t.tableRanges(a), func(r tablefilter.Range) bool {
		return t.spend(len(others)) && slices.ContainsFunc(others, r.Meets)
	})
}

// anyCase makes table patterns ignore letter case, as all of Debezium's and Canal's do.
func anyCase(patterns []string) []string {
	all := make([]string, len(patterns))
	for i, p := range patterns {
		all[i] = tablefilter.IgnoreCase(p)
	}
	return all
}

// ignoresCase reports whether a regular expression has the flag for that.
func ignoresCase(expr string) bool {
	return strings.Contains(expr, "(?i)") || strings.Contains(expr, "(?i:")
}
