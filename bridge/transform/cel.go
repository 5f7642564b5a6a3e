package transform

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"

	"cel.dev/cel-go/cel"
	"cel.dev/cel-go/common/ast"
	"cel.dev/cel-go/common/types"
	"cel.dev/cel-go/common/types/ref"
	"cel.dev/cel-go/interpreter"

	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
)

// functions lists what a condition may call, apart from operators. Time
// functions are missing because they depend on the host's time zone database.
var functions = []string{"bytes", "contains", "decimal", "double", "endsWith", "int", "lowerAscii", "matches", "size", "startsWith", "string", "uint"}

// The default limits of CEL's parser.
const (
	maxConditionLength = 100_000
	maxConditionDepth  = 250
)

// exceededLimit matches the parser's errors for those limits, which have no type.
var exceededLimit = regexp.MustCompile(`^(expression (code point size|recursion limit)|max recursion depth)`)

// environment has no macros: without loops, the cost of a condition is bounded
// and no result depends on the iteration order of a map.
var environment = sync.OnceValues(func() (*cel.Env, error) {
	lower := cel.MemberOverload("string_lower_ascii", []*cel.Type{cel.StringType}, cel.StringType, cel.UnaryBinding(lowerASCII))
	return cel.NewEnv(append(slices.Concat(decimalLibrary(), conversionLibrary()), cel.ClearMacros(), cel.CrossTypeNumericComparisons(true),
		cel.HomogeneousAggregateLiterals(), cel.Function("lowerAscii", lower))...)
})

func lowerASCII(v ref.Val) ref.Val {
	text, ok := v.(types.String)
	if !ok {
		return types.NoSuchOverloadErr()
	}
	return types.String(strings.Map(func(r rune) rune {
		if 'A' <= r && r <= 'Z' {
			r += 'a' - 'A'
		}
		return r
	}, string(text)))
}

// condition is a CEL program bound to a table.
type condition struct {
	rule      *filterRule
	tree      *ast.AST // bound and checked
	program   cel.Program
	variables []variable
	warnings  []Warning
}

// variable is a column that the expression names, or a decimal constant.
type variable struct {
	name     string
	typ      *cel.Type
	column   int
	spelled  string // its name in the expression
	constant ref.Val

	float32  bool // the column is a FLOAT
	decimals int  // its D in FLOAT(M,D), or -1
}

func (r *filterRule) parse() (*cel.Env, *cel.Ast, error) {
	env, err := environment()
	if err != nil {
		return nil, nil, err
	}
	tree, issues := env.Parse(r.Where)
	switch {
	case issues.Err() == nil:
		return env, tree, nil
	case exceededLimit.MatchString(issues.Errors()[0].Message):
		return nil, nil, r.errorf(r.field, "the condition has more than %d characters or %d levels of nesting", maxConditionLength, maxConditionDepth).
			WithFix("shorten it, for example with id in [1, 2] or a range")
	}
	return nil, nil, r.errorf(r.field, "%s", firstIssue(issues)).WithFix("write CEL, not SQL: == for =, && for AND, || for OR, == null for IS NULL")
}

func firstIssue(issues *cel.Issues) string {
	first := issues.Errors()[0]
	return fmt.Sprintf("%s, at %d:%d of the expression", first.Message, first.Location.Line(), first.Location.Column()+1)
}

func (r *filterRule) bind(t *event.Table) (*condition, error) {
	c, err := r.check(t)
	if err != nil {
		return nil, err
	}
	if typ := c.tree.GetType(c.tree.Expr().ID()); typ.Kind() != types.BoolKind {
		return nil, r.errorf(r.field, "the result has type %s", typ.TypeName()).WithFix("write a condition, such as active == 1")
	}
	return c, nil
}

// check binds an expression of any type.
func (r *filterRule) check(t *event.Table) (*condition, error) {
	env, tree, err := r.parse()
	if err != nil {
		return nil, err
	}
	b := newBinder(t, r, tree.NativeRep())
	b.bind(tree.NativeRep().Expr())
	if len(b.unknown) > 0 {
		return nil, &MissingColumnError{r.errorf(r.field, "%v", b.err)}
	}
	if b.err != nil {
		return nil, r.errorf(r.field, "%v", b.err)
	}
	var declarations []cel.EnvOption
	for _, v := range b.variables {
		typ := v.typ
		if typ != decimalType { // an object type is nullable already
			typ = cel.NullableType(typ)
		}
		declarations = append(declarations, cel.Variable(v.name, typ))
	}
	if env, err = env.Extend(declarations...); err != nil {
		return nil, err
	}
	tree, issues := env.Check(tree)
	if issues.Err() != nil {
		return nil, r.errorf(r.field, "type mismatch: %s", firstIssue(issues)).WithFix("compare values of one type, or convert with int(), decimal() or string()")
	}
	program, err := env.Program(tree, cel.EvalOptions(cel.OptOptimize))
	if err != nil {
		return nil, r.errorf(r.field, "%v", err).WithFix("correct the expression")
	}
	return &condition{r, tree.NativeRep(), program, b.variables, b.warnings}, nil
}

// safeErrors are the evaluation errors that never quote a value.
var safeErrors = []string{"division by zero", "modulus by zero", "integer overflow", "unsigned integer overflow"}

func (c *condition) evaluate(r *event.Row, v *variables) (bool, error) {
	result, err := c.run(r, v, errcode.SinkFilterFailed, "n != 0 && total / n > 5")
	return result == types.True, err
}

// run evaluates the expression for the newest values of r. A failure has the given code, and shows guarded as its fix.
func (c *condition) run(r *event.Row, v *variables, code errcode.Code, guarded string) (ref.Val, error) {
	*v = variables{condition: c, row: r, text: v.text}
	result, _, err := c.program.Eval(v)
	switch {
	case err == nil:
		return result, nil
	case v.err != nil:
		return nil, v.err
	case v.sawNull && strings.HasPrefix(err.Error(), "no such overload"):
		// The types are checked, so an operand was NULL. && and || treat this
		// error as SQL treats UNKNOWN, and so does the result.
		return types.NullValue, nil
	}
	cause := "a value is invalid for its conversion or function"
	if slices.Contains(safeErrors, err.Error()) {
		cause = err.Error()
	}
	return nil, code.Errorf("%s: %s", c.rule.locate(c.rule.field), cause).WithFixf("guard the operation, as in %s", guarded)
}

// variables decodes a row's columns when the program asks for them.
type variables struct {
	condition *condition
	row       *event.Row
	text      []byte
	sawNull   bool
	err       error
}

// Parent implements interpreter.Activation.
func (*variables) Parent() interpreter.Activation { return nil }

// ResolveName implements interpreter.Activation.
func (v *variables) ResolveName(name string) (any, bool) {
	for i := range v.condition.variables {
		switch bound := &v.condition.variables[i]; {
		case bound.name != name:
		case bound.constant != nil:
			return bound.constant, true
		default:
			value, err := v.decode(NewestValue(v.row, bound.column), bound)
			if err != nil {
				v.err = err
			}
			return value, err == nil
		}
	}
	return nil, false
}

func (v *variables) decode(value *event.Value, bound *variable) (_ ref.Val, err error) {
	typ := bound.typ
	switch {
	case value.IsAbsent():
		return nil, missingFromImage(&v.condition.rule.entry, v.condition.rule.field, value.Column())
	case value.IsNull():
		v.sawNull = true
		return types.NullValue, nil
	case typ == cel.IntType:
		n, err := value.Int64()
		return types.Int(n), err
	case typ == cel.UintType:
		n, err := value.Uint64()
		return types.Uint(n), err
	}
	if v.text, err = value.AppendText(v.text[:0]); err != nil {
		return nil, err
	}
	switch typ {
	case cel.DoubleType:
		f, err := bound.parseFloat(string(v.text))
		return types.Double(f), err
	case decimalType:
		return parseDecimal(v.text), nil
	case cel.BytesType:
		return types.Bytes(slices.Clone(v.text)), nil
	}
	return types.String(v.text), nil
}

// parseFloat widens a FLOAT as SQL does, so its 1.1 exceeds the literal 1.1 unless
// the column declares its digits.
func (v *variable) parseFloat(text string) (float64, error) {
	if !v.float32 {
		return strconv.ParseFloat(text, 64)
	}
	f, err := strconv.ParseFloat(text, 32)
	if err != nil || v.decimals < 0 {
		return f, err
	}
	return strconv.ParseFloat(strconv.FormatFloat(f, 'f', v.decimals, 64), 64)
}

// typeOf returns the CEL type of a column. Only columns that int cannot hold are uint.
func typeOf(c *event.Column) *cel.Type {
	switch {
	case c.Class == event.ClassUint && c.Type == event.TypeLongLong, c.Class == event.ClassBit && c.Meta == 64:
		return cel.UintType
	case hasClass(c, event.ClassInt, event.ClassUint, event.ClassBit, event.ClassYear):
		return cel.IntType
	case hasClass(c, event.ClassFloat, event.ClassDouble):
		return cel.DoubleType
	case c.Class == event.ClassDecimal:
		return decimalType
	case isBinary(c), c.Class == event.ClassGeometry:
		return cel.BytesType
	}
	return cel.StringType
}
