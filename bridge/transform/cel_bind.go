package transform

import (
	"cmp"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"cel.dev/cel-go/cel"
	"cel.dev/cel-go/common/ast"
	"cel.dev/cel-go/common/operators"
	"cel.dev/cel-go/common/types"
	"cel.dev/cel-go/common/types/ref"

	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
)

var (
	arithmetic  = []string{operators.Add, operators.Subtract, operators.Multiply, operators.Divide, operators.Modulo, operators.Negate}
	orderings   = []string{operators.Less, operators.LessEquals, operators.Greater, operators.GreaterEquals}
	comparisons = append([]string{operators.Equals, operators.NotEquals, operators.In}, orderings...)
	logic       = []string{operators.LogicalAnd, operators.LogicalOr, operators.LogicalNot}
	searches    = []string{"contains", "startsWith", "endsWith"}

	numericResults = map[string]*cel.Type{"decimal": decimalType, "double": cel.DoubleType, "uint": cel.UintType, "int": cel.IntType, "size": cel.IntType}
	widestFirst    = []*cel.Type{decimalType, cel.DoubleType, cel.UintType, cel.IntType}
)

// binder rewrites a parsed expression for a table, before type checking.
//
// Columns become numbered variables, because their names ignore case and may
// clash with CEL's own, such as "type". Numbers take the type of the operand
// next to them, because CEL would reject id == 5 for an unsigned id. The operands
// of a comparison with a date become keys that sort like their values.
type binder struct {
	table     *event.Table
	legacy    bool // semantics 1
	earlier   bool // see EarlierFilters
	saved     bool // see filterRule
	source    []rune
	info      *ast.SourceInfo
	factory   ast.ExprFactory
	lastID    int64
	variables []variable
	warnings  []Warning
	unknown   []string // the named columns that the table lacks, in lower case
	err       error
}

func newBinder(t *event.Table, r *filterRule, tree *ast.AST) *binder {
	return &binder{table: t, legacy: r.legacy, earlier: r.earlier, saved: r.saved, source: []rune(r.Where), info: tree.SourceInfo(), factory: ast.NewExprFactory(), lastID: ast.MaxID(tree)}
}

// failf records an error, unless there is an earlier one. It returns it, so that a fix can be added.
func (b *binder) failf(format string, args ...any) *errcode.Message {
	m := errcode.Errorf(format, args...)
	b.err = cmp.Or[error](b.err, m)
	return m
}

// bind rewrites e. It returns e's type if that is numeric or a domain's.
func (b *binder) bind(e ast.Expr) *cel.Type {
	if name, ok := columnName(e); ok {
		i := FollowColumn(b.table, name)
		if i < 0 {
			b.unknown = append(b.unknown, strings.ToLower(name))
			b.failf("unknown column %q (the table has %s)", name, listColumns(b.table)).
				WithFix("correct the name, or put text in quotes; " +
					"if only some tables have the column, test it in a filter of its own with if_exists: true")
			return nil
		}
		return b.declareColumn(e, i, name)
	}
	switch e.Kind() {
	case ast.LiteralKind:
		typ, _ := e.AsLiteral().Type().(*cel.Type)
		return typ
	case ast.CallKind:
		if !b.legacy {
			b.splitIn(e)
		}
		return b.bindCall(e.AsCall())
	}
	b.failf(`only columns, literals, operators and functions are supported`).WithFix(`write a column as name or row["name"], and a list only after "in"`)
	return nil
}

// columnName recognizes name, row.name and row["name"].
func columnName(e ast.Expr) (string, bool) {
	switch e.Kind() {
	case ast.IdentKind:
		return e.AsIdent(), true
	case ast.SelectKind:
		return e.AsSelect().FieldName(), e.AsSelect().Operand().AsIdent() == "row"
	case ast.CallKind:
		if call := e.AsCall(); call.FunctionName() == operators.Index && call.Args()[0].AsIdent() == "row" {
			name, ok := call.Args()[1].AsLiteral().(types.String)
			return string(name), ok
		}
	}
	return "", false
}

// declare replaces e with a new variable.
func (b *binder) declare(e ast.Expr, v variable) {
	v.name = "v" + strconv.Itoa(len(b.variables))
	b.variables = append(b.variables, v)
	e.SetKindCase(b.factory.NewIdent(e.ID(), v.name))
}

func (b *binder) declareColumn(e ast.Expr, i int, spelled string) *cel.Type {
	c := &b.table.Columns[i]
	v := variable{typ: typeOf(c), column: i, spelled: spelled}
	if c.Class == event.ClassFloat && !b.legacy && !b.earlier {
		v.float32, v.decimals = true, declaredDecimals(c)
	}
	b.declare(e, v)
	if d := domainsByClass[c.Class]; d != nil && !b.legacy {
		return d.typ
	}
	return v.typ
}

// columnOf returns the column that a bound expression is, or nil.
func (b *binder) columnOf(e ast.Expr) *event.Column {
	i := slices.IndexFunc(b.variables, func(v variable) bool { return v.constant == nil && v.name == e.AsIdent() })
	if i < 0 {
		return nil
	}
	return &b.table.Columns[b.variables[i].column]
}

func (b *binder) newID() int64 {
	b.lastID++
	return b.lastID
}

// wrap replaces e with a call that has e as its argument.
func (b *binder) wrap(e ast.Expr, function string) {
	inner := b.factory.NewUnspecifiedExpr(b.newID())
	inner.SetKindCase(e)
	e.SetKindCase(b.factory.NewCall(e.ID(), function, inner))
}

func (b *binder) bindCall(call ast.CallExpr) *cel.Type {
	name, args := call.FunctionName(), call.Args()
	switch {
	case name == operators.In && args[1].Kind() == ast.ListKind:
		b.compare(name, slices.Concat(args[:1], args[1].AsList().Elements()))
	case slices.Contains(comparisons, name):
		b.compare(name, args)
	case slices.Contains(arithmetic, name):
		return b.widen(args, b.bindAll(args))
	case name == operators.Conditional:
		b.bind(args[0])
		found := b.bindAll(args[1:])
		if d := b.domainOf(found); d != nil {
			return d.typ
		}
		return b.widen(args[1:], found)
	case name == "decimal" && len(args) == 1 && args[0].Kind() == ast.LiteralKind:
		b.declareDecimal(args[0])
	case slices.Contains(functions, name), slices.Contains(logic, name):
		if call.IsMemberFunction() {
			b.bind(call.Target())
		}
		b.bindAll(args)
		if call.IsMemberFunction() && len(args) == 1 && slices.Contains(searches, name) {
			b.warnAboutMembers(call.Target(), args[0], canContain)
		}
	default:
		b.failf("%s is not supported", name).WithFixf("use one of %s; write dates in quotes, such as '2026-01-31'", strings.Join(functions, ", "))
	}
	return numericResults[name]
}

func (b *binder) bindAll(operands []ast.Expr) []*cel.Type {
	found := make([]*cel.Type, len(operands))
	for i, e := range operands {
		found[i] = b.bind(e)
	}
	return found
}

// widen gives bound operands one numeric type, and returns it.
func (b *binder) widen(operands []ast.Expr, found []*cel.Type) *cel.Type {
	if target := b.commonType(operands, found); target != nil && !b.legacy {
		b.convertNumbers(operands, found, target)
		return target
	}
	return b.widenExactly(operands, found)
}

// widenExactly converts only those operands that keep their value.
func (b *binder) widenExactly(operands []ast.Expr, found []*cel.Type) *cel.Type {
	widest := slices.IndexFunc(widestFirst, func(t *cel.Type) bool { return slices.Contains(found, t) })
	if widest < 0 {
		return nil
	}
	target := widestFirst[widest]
	for i, e := range operands {
		n, isInt := e.AsLiteral().(types.Int)
		switch {
		case !slices.Contains(widestFirst[widest+1:], found[i]):
		case target == decimalType && e.Kind() == ast.LiteralKind:
			b.declareDecimal(e)
		case target == decimalType && found[i] != cel.DoubleType:
			b.wrap(e, "decimal")
		case target == cel.DoubleType && isInt && -1<<53 <= n && n <= 1<<53, target == cel.UintType && isInt && n >= 0:
			e.SetKindCase(b.factory.NewLiteral(e.ID(), n.ConvertToType(target)))
		}
	}
	return target
}

// declareDecimal replaces a literal with a decimal constant.
func (b *binder) declareDecimal(e ast.Expr) {
	literal := e.AsLiteral()
	if f, ok := literal.(types.Double); ok {
		literal = b.digits(e.ID(), float64(f))
	}
	constant := toDecimal(literal)
	if types.IsError(constant) {
		b.failf("%v is not a decimal", e.AsLiteral()).WithFix("write digits and an optional point, without an exponent")
	}
	b.declare(e, variable{typ: decimalType, constant: constant})
}

var plainNumber = regexp.MustCompile(`[0-9.]+`)

// digits returns a literal as it was written, since the parser has rounded it to f.
func (b *binder) digits(id int64, f float64) ref.Val {
	text := plainNumber.FindString(b.sourceFrom(id))
	if math.Signbit(f) {
		text = "-" + text
	}
	if parsed, err := strconv.ParseFloat(text, 64); err != nil || parsed != f {
		return types.NullValue
	}
	return types.String(text)
}

// sourceFrom returns the expression's text, starting at a literal.
func (b *binder) sourceFrom(id int64) string {
	at, _ := b.info.GetOffsetRange(id)
	return string(b.source[min(max(int(at.Start), 0), len(b.source)):])
}
