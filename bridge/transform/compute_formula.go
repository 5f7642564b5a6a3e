package transform

import (
	"slices"

	"cel.dev/cel-go/cel"
	"cel.dev/cel-go/common/ast"
	"cel.dev/cel-go/common/operators"
	"cel.dev/cel-go/common/types"

	"github.com/binlogmq/binlogmq/event"
)

// A formula evaluates plain arithmetic, such as int(price * 100), without CEL's interpreter, which
// would cost as much as encoding the row. An integer is a decimal without a fraction.
//
// It gives a result only if every operand and every step is a short number. Nothing is then rounded and
// nothing overflows, so CEL has the same result. CEL decides all other rows, such as those with a NULL.
type formula func(*event.Row) (x exact, ok bool)

var (
	unarySteps = map[string]func(exact) exact{
		operators.Negate:            exact.negated,
		"int":                       exact.truncated,
		"decimal":                   func(x exact) exact { return x },
		conversionName(decimalType): func(x exact) exact { return x },
	}
	binarySteps = map[string]func(x, y exact) (exact, bool){
		operators.Add:      exact.plus,
		operators.Subtract: func(x, y exact) (exact, bool) { return x.plus(y.negated()) },
		operators.Multiply: exact.times,
	}
)

// formulaOf returns nil unless e has only integers, decimals and the steps above.
func (c *condition) formulaOf(e ast.Expr) formula {
	switch e.Kind() {
	case ast.LiteralKind:
		if n, ok := e.AsLiteral().(types.Int); ok {
			return constantFormula(exact{units: int64(n)})
		}
	case ast.IdentKind:
		i := slices.IndexFunc(c.variables, func(v variable) bool { return v.name == e.AsIdent() })
		return c.variables[i].formula()
	case ast.CallKind:
		return c.callFormula(e.AsCall())
	}
	return nil
}

func (c *condition) callFormula(call ast.CallExpr) formula {
	var operands []formula
	for _, e := range call.Args() {
		operand := c.formulaOf(e)
		if operand == nil {
			return nil
		}
		operands = append(operands, operand)
	}
	if step := unarySteps[call.FunctionName()]; step != nil {
		return func(r *event.Row) (exact, bool) {
			x, ok := operands[0](r)
			return step(x), ok
		}
	}
	if step := binarySteps[call.FunctionName()]; step != nil {
		return func(r *event.Row) (exact, bool) {
			x, xOK := operands[0](r)
			y, yOK := operands[1](r)
			result, ok := step(x, y)
			return result, ok && xOK && yOK
		}
	}
	return nil
}

func constantFormula(x exact) formula {
	if !x.isShort() {
		return nil
	}
	return func(*event.Row) (exact, bool) { return x, true }
}

func (v *variable) formula() formula {
	if x, isConstant := v.constant.(exact); isConstant {
		return constantFormula(x)
	}
	isNumber := v.typ == cel.IntType || v.typ == decimalType
	if v.constant != nil || !isNumber {
		return nil
	}
	return func(r *event.Row) (exact, bool) {
		if x, ok := numberOf(NewestValue(r, v.column)); ok && x.isShort() {
			return x, true
		}
		return exact{}, false
	}
}

func numberOf(value *event.Value) (exact, bool) {
	if value.IsNull() {
		return exact{}, false
	}
	if column := value.Column(); column.Class == event.ClassDecimal {
		units, ok := value.Unscaled()
		return exact{units: units, scale: int(column.Meta & 0xff)}, ok
	}
	n, err := value.Int64()
	return exact{units: n}, err == nil
}

// appendFormula appends the raw result for r, if the formula has one.
func (c *computed) appendFormula(dst []byte, r *event.Row, column *event.Column) (_ []byte, ok bool) {
	x, ok := c.formula(r)
	switch {
	case !ok:
		return dst, false
	case column.Class == event.ClassDecimal:
		return appendResult(dst, column, x)
	}
	return appendResult(dst, column, types.Int(x.units))
}
