package config

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/binlogmq/binlogmq/internal/lib/errcode"
)

const maxProblems = 100

// problem is one reason to reject a configuration.
type problem struct {
	code errcode.Code
	line int
	key  string
	text string
	fix  string

	unreadable bool // the value is unknown, so further problems with it are noise
	refusal    bool // see [Config.Refusals]
}

// withFix completes a problem that has just been recorded.
func (p *problem) withFix(fix string) { p.fix = fix }

func (p *problem) withFixf(format string, args ...any) { p.fix = fmt.Sprintf(format, args...) }

// report collects the problems and warnings of one configuration.
type report struct {
	origin
	problems []problem
	blank    map[string]bool // keys without a value

	optionalSecrets bool // see LoadWithoutSecrets
	forCheck        bool // see LoadForCheck
}

// full reports whether further problems would be dropped.
func (r *report) full() bool { return len(r.problems) >= maxProblems }

// record returns the problem for its fix, even if it drops that problem.
func (r *report) record(p problem) *problem {
	redundant := slices.ContainsFunc(r.problems, func(q problem) bool {
		q.fix = p.fix // p may not have its fix yet
		return q == p || q.unreadable && !p.unreadable && within(p.key, q.key)
	})
	if redundant || r.full() {
		return &p
	}
	r.problems = append(r.problems, p)
	return &r.problems[len(r.problems)-1]
}

// newProblem returns the problem of an invalid value. It keeps the fix of an error among args.
func (r *report) newProblem(key, format string, args ...any) problem {
	m := errcode.Describe(errcode.Errorf(format, args...))
	return problem{code: errcode.ConfigInvalid, line: r.line(key), key: key, text: m.Problem, fix: m.Fix}
}

// invalid rejects the value of key.
func (r *report) invalid(key, format string, args ...any) *problem {
	return r.record(r.newProblem(key, format, args...))
}

// refuse is like invalid, for a value whose meaning is clear enough that the rest can be checked.
func (r *report) refuse(key, format string, args ...any) *problem {
	p := r.newProblem(key, format, args...)
	p.refusal = true
	return r.record(p)
}

// onlyRefusals reports whether the configuration has a clear meaning despite its problems.
func (r *report) onlyRefusals() bool {
	return !r.full() && !slices.ContainsFunc(r.problems, func(p problem) bool { return !p.refusal })
}

// unreadable rejects the value of key and suppresses its validation.
func (r *report) unreadable(key, text string) *problem {
	return r.record(problem{code: errcode.ConfigInvalid, line: r.line(key), key: key, text: text, unreadable: true})
}

func (r *report) warn(key, message, hint string) {
	r.warnings = append(r.warnings, Warning{Line: r.line(key), Key: key, Message: message, Hint: hint})
}

// given reports whether the file has a value for key.
func (r *report) given(key string) bool { return r.lines[key] != 0 && !r.blank[key] }

// line returns the line of key, or of its nearest parent that is in the file.
func (r *report) line(key string) int {
	for key != "" && r.lines[key] == 0 {
		key = key[:max(0, strings.LastIndexAny(key, ".["))]
	}
	return r.lines[key]
}

func (r *report) err() error { return errors.Join(r.errs()...) }

// errs returns the problems in file order.
func (r *report) errs() (errs []error) {
	slices.SortStableFunc(r.problems, func(a, b problem) int { return cmp.Compare(a.line, b.line) })
	for _, p := range r.problems {
		errs = append(errs, p.code.New(location(r.path, p.line, p.key)+p.text).WithFix(p.fix))
	}
	return errs
}

// location formats the known parts of "file: line 3: key: ".
func location(file string, line int, key string) (text string) {
	if file != "" {
		text = file + ": "
	}
	if line > 0 {
		text += fmt.Sprintf("line %d: ", line)
	}
	if key != "" {
		text += key + ": "
	}
	return text
}

// within reports whether key is section or one of its descendants.
func within(key, section string) bool {
	rest, ok := strings.CutPrefix(key, section)
	return ok && (section == "" || rest == "" || rest[0] == '.' || rest[0] == '[')
}

func childKey(parent, name string) string { return strings.TrimPrefix(parent+"."+name, ".") }

func indexKey(list string, i int) string { return list + "[" + strconv.Itoa(i) + "]" }

var safeToShow = regexp.MustCompile(`^[^\s:=@]{0,64}(:\d{0,5})?$`)

// show quotes a value for an error, unless it could contain credentials. A
// missing comma or space can make a password part of a neighboring value.
func show(value string) string {
	if safeToShow.MatchString(value) {
		return strconv.Quote(value)
	}
	return "the value"
}
