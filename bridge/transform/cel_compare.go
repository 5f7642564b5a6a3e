package transform

import (
	"fmt"
	"regexp"
	"slices"

	"cel.dev/cel-go/cel"
	"cel.dev/cel-go/common/ast"
	"cel.dev/cel-go/common/operators"
	"cel.dev/cel-go/common/types"
	"cel.dev/cel-go/common/types/ref"

	"github.com/binlogmq/binlogmq/event"
)

// conversionName names the function that the binder inserts to convert an operand.
// Unlike those that users call, it keeps NULL, which == and != treat as a value.
func conversionName(to *cel.Type) string { return "@" + to.TypeName() }

func conversionLibrary() []cel.EnvOption {
	declare := func(name, from, to *cel.Type, convert func(ref.Val) ref.Val) cel.EnvOption {
		return cel.Function(conversionName(name), cel.Overload(conversionName(name), []*cel.Type{from}, to),
			cel.SingletonUnaryBinding(func(v ref.Val) ref.Val {
				if v == types.NullValue {
					return v
				}
				return convert(v)
			}))
	}
	options := []cel.EnvOption{declare(decimalType, cel.DynType, decimalType, toDecimal), declare(cel.DoubleType, cel.DynType, cel.DoubleType, toDouble)}
	for _, d := range domains {
		options = append(options, declare(d.typ, cel.StringType, cel.NullableType(cel.StringType), d.convert))
	}
	return options
}

func toDouble(v ref.Val) ref.Val {
	if x, ok := v.(exact); ok {
		return types.Double(x.decimal().InexactFloat64())
	}
	return v.ConvertToType(cel.DoubleType)
}

// convert replaces text with its key. Other text, from a text column, stays as it
// is and so equals no value.
func (d *domain) convert(v ref.Val) ref.Val {
	if text, ok := v.(types.String); ok {
		if key, ok := d.key(string(text), false); ok {
			return types.String(key)
		}
	}
	return v
}

// compare binds the operands of a comparison, and converts them as SQL would.
func (b *binder) compare(operator string, operands []ast.Expr) {
	found := b.bindAll(operands)
	if d := b.domainOf(found); d != nil {
		for i, e := range operands {
			if slices.Contains(widestFirst, found[i]) && e.Kind() != ast.LiteralKind {
				b.failf("type mismatch: a %s is compared with a number", d.typ.TypeName()).WithFixf("compare it with a value such as %s", d.example)
			}
			if d == datetimeDomain {
				b.warnAboutPartialDate(operator, e, i == 0)
			}
			b.replaceWithKey(e, d)
		}
		return
	}
	if !b.legacy && slices.ContainsFunc(operands, b.isYear) {
		for _, e := range operands {
			b.readYear(e)
		}
	}
	b.widen(operands, found)
	b.warnAboutFloats(operator, operands)
	if !slices.Contains(orderings, operator) {
		for _, e := range operands[1:] {
			b.refuseOtherCase(operands[0], e)
			b.refuseOtherCase(e, operands[0])
			b.warnAboutMembers(operands[0], e, canEqual)
			b.warnAboutMembers(e, operands[0], canEqual)
		}
	}
}

// readYear gives a literal that is compared with a YEAR its century.
func (b *binder) readYear(e ast.Expr) {
	switch n := e.AsLiteral().(type) {
	case types.Int:
		if 0 < n && n < 100 {
			e.SetKindCase(b.factory.NewLiteral(e.ID(), types.Int(fullYear(int(n)))))
		}
	case types.Double: // the server would round it
		b.failf("%v is not a valid year", n).WithFix("write an integer")
	}
}

func (b *binder) isYear(e ast.Expr) bool {
	c := b.columnOf(e)
	return c != nil && c.Class == event.ClassYear
}

// domainOf returns the domain of some operands, or nil if none has one.
func (b *binder) domainOf(found []*cel.Type) (common *domain) {
	for _, typ := range found {
		for _, d := range domains {
			if d.typ != typ {
				continue
			}
			if common != nil && common != d {
				b.failf("type mismatch: %s and %s values cannot be compared", common.typ.TypeName(), typ.TypeName()).WithFix("compare their text, with string()")
			}
			common = d
		}
	}
	return common
}

// partialDate matches the start of a date that has no day.
var partialDate = regexp.MustCompile(`^\d{4}(-\d?|-\d\d-?)?$`)

// replaceWithKey makes a bound operand yield its key in a domain.
func (b *binder) replaceWithKey(e ast.Expr, d *domain) {
	text, _ := e.AsLiteral().(types.String)
	switch literal := e.AsLiteral(); {
	case literal == types.NullValue:
	case d == datetimeDomain && partialDate.MatchString(string(text)): // keys begin like the text
	case literal != nil:
		if f, ok := literal.(types.Double); ok {
			literal = b.digits(e.ID(), float64(f))
		}
		key, ok := d.key(fmt.Sprint(literal), true)
		if !ok {
			b.failf("%q is not a valid %s", fmt.Sprint(e.AsLiteral()), d.typ.TypeName()).
				WithFixf("write it like %s; to match part of its text, use startsWith or string()", d.example)
		}
		e.SetKindCase(b.factory.NewLiteral(e.ID(), types.String(key)))
	case e.AsCall().FunctionName() == operators.Conditional:
		for _, branch := range e.AsCall().Args()[1:] {
			b.replaceWithKey(branch, d)
		}
	default:
		b.wrap(e, conversionName(d.typ))
	}
}

// splitIn rewrites "x in [a, b]" as "x == a || x == b" unless the list has only
// literals of one type. SQL, too, then compares each pair on its own terms.
func (b *binder) splitIn(e ast.Expr) {
	call := e.AsCall()
	if call.FunctionName() != operators.In {
		return
	}
	list := call.Args()[1].AsList().Elements()
	if !slices.ContainsFunc(list, func(item ast.Expr) bool {
		return item.Kind() != ast.LiteralKind || item.AsLiteral().Type() != list[0].AsLiteral().Type() ||
			b.isApproximate(item) != b.isApproximate(list[0])
	}) {
		return
	}
	terms := make([]ast.Expr, len(list))
	for i, item := range list {
		terms[i] = b.factory.NewCall(b.newID(), operators.Equals, b.clone(call.Args()[0]), item)
	}
	for len(terms) > 1 { // balanced, so that a long list does not nest deeply
		terms = append(terms[2:], b.factory.NewCall(b.newID(), operators.LogicalOr, terms[0], terms[1]))
	}
	e.SetKindCase(terms[0])
}

// maxNodes bounds an expression in which nested lists multiply an operand.
const maxNodes = 1 << 20

// clone copies an unbound expression.
func (b *binder) clone(e ast.Expr) ast.Expr {
	if b.lastID > maxNodes {
		b.failf(`the expression is too large`).WithFix(`put only literals of one type in lists after "in"`)
		return b.factory.NewLiteral(b.newID(), types.NullValue)
	}
	e = b.factory.CopyExpr(e)
	e.RenumberIDs(func(old int64) int64 {
		id := b.newID()
		if at, ok := b.info.GetOffsetRange(old); ok {
			b.info.SetOffsetRange(id, at)
		}
		return id
	})
	return e
}

var exponent = regexp.MustCompile(`^[-\s]*[0-9.]+[eE]`)

// isApproximate reports whether SQL would also hold a bound operand of type double
// in floating point. A literal without an exponent is a DECIMAL there.
func (b *binder) isApproximate(e ast.Expr) (found bool) {
	ast.PostOrderVisit(e, ast.NewExprVisitor(func(part ast.Expr) {
		_, isDouble := part.AsLiteral().(types.Double)
		found = found || b.columnOf(part) != nil || part.AsCall().FunctionName() == "double" || isDouble && exponent.MatchString(b.sourceFrom(part.ID()))
	}))
	return found
}

// commonType returns the type in which SQL combines numeric operands, or nil if the
// rules of semantics 1 suffice or apply.
func (b *binder) commonType(operands []ast.Expr, found []*cel.Type) *cel.Type {
	var computed, fraction, signed, unsigned bool
	for i, e := range operands {
		isLiteral := e.Kind() == ast.LiteralKind
		switch n, _ := e.AsLiteral().(types.Int); found[i] {
		case cel.DoubleType:
			if b.isApproximate(e) {
				return cel.DoubleType
			} else if !isLiteral {
				return nil
			}
			fraction = true
		case decimalType:
			fraction = true
		case cel.IntType:
			signed = signed || !isLiteral || n < 0
		case cel.UintType:
			unsigned = true
		}
		computed = computed || !isLiteral
	}
	if computed && fraction || signed && unsigned {
		return decimalType
	}
	return nil
}

// convertNumbers gives all numeric operands a common type.
func (b *binder) convertNumbers(operands []ast.Expr, found []*cel.Type, target *cel.Type) {
	for i, e := range operands {
		switch {
		case found[i] == target || !slices.Contains(widestFirst, found[i]):
		case e.Kind() != ast.LiteralKind:
			b.wrap(e, conversionName(target))
		case target == decimalType:
			b.declareDecimal(e)
		default:
			e.SetKindCase(b.factory.NewLiteral(e.ID(), toDouble(e.AsLiteral())))
		}
	}
}
