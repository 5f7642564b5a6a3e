package transform

import (
	"bytes"
	"cmp"
	"errors"
	"math"
	"reflect"
	"slices"
	"strconv"

	"cel.dev/cel-go/cel"
	"cel.dev/cel-go/common/operators"
	"cel.dev/cel-go/common/types"
	"cel.dev/cel-go/common/types/ref"
	"cel.dev/cel-go/common/types/traits"
	"github.com/shopspring/decimal"
)

// decimalType is the CEL type of DECIMAL columns. It has no division, which
// would have to round.
var decimalType = types.NewObjectType("decimal",
	traits.ComparerType, traits.AdderType, traits.SubtractorType, traits.MultiplierType, traits.NegatorType)

// maxDecimalText bounds the cost of decimal() on a text column.
const maxDecimalText = 200

// decimalLibrary declares the type's functions. The standard operators find
// their implementations through the traits.
func decimalLibrary() []cel.EnvOption {
	one, two := []*cel.Type{decimalType}, []*cel.Type{decimalType, decimalType}
	options := []cel.EnvOption{cel.Function(operators.Negate, cel.Overload("negate_decimal", one, decimalType))}
	for _, op := range orderings {
		options = append(options, cel.Function(op, cel.Overload(op+"decimal", two, cel.BoolType)))
	}
	for _, op := range []string{operators.Add, operators.Subtract, operators.Multiply} {
		options = append(options, cel.Function(op, cel.Overload(op+"decimal", two, decimalType)))
	}
	conversions := []cel.FunctionOpt{cel.SingletonUnaryBinding(toDecimal)}
	for _, from := range []*cel.Type{cel.StringType, cel.IntType, cel.UintType, decimalType} {
		conversions = append(conversions, cel.Overload(from.TypeName()+"_to_decimal", []*cel.Type{from}, decimalType))
	}
	convert := func(to *cel.Type, f func(exact) ref.Val) cel.EnvOption {
		return cel.Function(to.TypeName(), cel.Overload("decimal_to_"+to.TypeName(), one, to, cel.UnaryBinding(func(v ref.Val) ref.Val {
			if x, ok := v.(exact); ok {
				return f(x)
			}
			return types.NoSuchOverloadErr()
		})))
	}
	return append(options, cel.Function("decimal", conversions...), convert(cel.IntType, wholePart),
		convert(cel.DoubleType, func(x exact) ref.Val { return toDouble(x) }),
		convert(cel.StringType, func(x exact) ref.Val { return types.String(x.text()) }))
}

// wholePart drops the fraction of a decimal, as int() does for a double.
func wholePart(x exact) ref.Val {
	if x.long == nil {
		return types.Int(x.truncated().units)
	}
	if n := x.long.BigInt(); n.IsInt64() {
		return types.Int(n.Int64())
	}
	return types.NewErr("integer overflow")
}

func toDecimal(v ref.Val) ref.Val {
	switch v := v.(type) {
	case exact:
		return v
	case types.Int:
		return exact{units: int64(v)}
	case types.Uint:
		return exactOf(decimal.NewFromUint64(uint64(v)))
	case types.String:
		return parseDecimal([]byte(v))
	}
	return types.NoSuchOverloadErr()
}

func parseDecimal(text []byte) ref.Val {
	if x, ok := parseShortDecimal(text); ok {
		return x
	}
	if len(text) <= maxDecimalText && !bytes.ContainsAny(text, "eE") {
		if d, err := decimal.NewFromString(string(text)); err == nil {
			return exactOf(d)
		}
	}
	return types.NewErr("invalid decimal")
}

// parseShortDecimal reads the usual form of a number with at most shortDigits.
func parseShortDecimal(text []byte) (x exact, ok bool) {
	digits, negative := bytes.CutPrefix(text, []byte("-"))
	whole, fraction, _ := bytes.Cut(digits, []byte("."))
	if len(whole) == 0 || len(whole)+len(fraction) > shortDigits {
		return x, false
	}
	for _, part := range [...][]byte{whole, fraction} {
		for _, digit := range part {
			if digit < '0' || digit > '9' {
				return x, false
			}
			x.units = x.units*10 + int64(digit-'0')
		}
	}
	if negative {
		x.units = -x.units
	}
	x.scale = len(fraction)
	return x, true
}

// shortDigits always fit an int64.
const shortDigits = 18

// exact is a value of decimalType. Its methods implement ref.Val and the traits. A short
// one is units/10^scale, so that comparing it needs no big numbers.
type exact struct {
	units int64
	scale int
	long  *decimal.Decimal // nil if it is short
}

func exactOf(d decimal.Decimal) exact { return exact{long: &d} }

func (x exact) decimal() decimal.Decimal {
	if x.long != nil {
		return *x.long
	}
	return decimal.New(x.units, int32(-x.scale))
}

// text keeps trailing zeros, as SELECT does.
func (x exact) text() string {
	if x.long != nil {
		return x.long.StringFixed(max(-x.long.Exponent(), 0))
	}
	text := strconv.AppendInt(make([]byte, 0, shortDigits+3), x.units, 10)
	first := bytes.Count(text, []byte("-"))
	for len(text)-first <= x.scale {
		text = slices.Insert(text, first, '0')
	}
	if x.scale > 0 {
		text = slices.Insert(text, len(text)-x.scale, '.')
	}
	return string(text)
}

// split returns the parts of a short value. Both have its sign, and the fraction has shortDigits.
func (x exact) split() (whole, fraction int64) {
	one := int64(math.Pow10(x.scale))
	return x.units / one, x.units % one * int64(math.Pow10(shortDigits-x.scale))
}

func (x exact) Type() ref.Type                 { return decimalType }
func (x exact) Value() any                     { return x.decimal() }
func (x exact) ConvertToType(ref.Type) ref.Val { return types.NoSuchOverloadErr() }
func (x exact) Equal(o ref.Val) ref.Val        { return types.Bool(x.Compare(o) == types.IntZero) }
func (x exact) Negate() ref.Val                { return exactOf(x.decimal().Neg()) }
func (x exact) Subtract(o ref.Val) ref.Val     { return x.apply(decimal.Decimal.Sub, o) }

// shortLimit is below the largest int64 by more than a float64 can be off.
const shortLimit = 1e18

func (x exact) Add(o ref.Val) ref.Val {
	if y, ok := o.(exact); ok {
		if sum, ok := x.plus(y); ok {
			return sum
		}
	}
	return x.apply(decimal.Decimal.Add, o)
}

func (x exact) Multiply(o ref.Val) ref.Val {
	if y, ok := o.(exact); ok {
		if product, ok := x.times(y); ok {
			return product
		}
	}
	return x.apply(decimal.Decimal.Mul, o)
}

// isShort reports whether x has at most shortDigits, so that the sum of two such values cannot overflow.
func (x exact) isShort() bool {
	inRange := -shortLimit < x.units && x.units < shortLimit
	return x.long == nil && x.scale <= shortDigits && inRange
}

// plus returns the sum, if it and both operands are short.
func (x exact) plus(y exact) (_ exact, ok bool) {
	if x.scale > y.scale {
		x, y = y, x
	}
	if !y.isShort() {
		return exact{}, false
	}
	digits := y.scale - x.scale
	x, ok = x.times(exact{units: int64(math.Pow10(digits)), scale: digits}) // 1.00 appends two zeros
	x.units += y.units
	return x, ok && x.isShort()
}

// times returns the product, if it is short.
func (x exact) times(y exact) (_ exact, ok bool) {
	product := exact{units: x.units * y.units, scale: x.scale + y.scale}
	overflows := math.Abs(float64(x.units)*float64(y.units)) >= shortLimit
	if x.long != nil || y.long != nil || overflows || !product.isShort() {
		return exact{}, false
	}
	return product, true
}

// negated and truncated are only for short values.
func (x exact) negated() exact   { return exact{units: -x.units, scale: x.scale} }
func (x exact) truncated() exact { return exact{units: x.units / int64(math.Pow10(x.scale))} }

func (x exact) ConvertToNative(reflect.Type) (any, error) { return nil, errors.ErrUnsupported }

func (x exact) Compare(o ref.Val) ref.Val {
	y, ok := o.(exact)
	switch {
	case !ok:
		return types.NoSuchOverloadErr()
	case x.long != nil || y.long != nil:
		return types.Int(x.decimal().Cmp(y.decimal()))
	}
	xWhole, xFraction := x.split()
	yWhole, yFraction := y.split()
	return types.Int(cmp.Or(cmp.Compare(xWhole, yWhole), cmp.Compare(xFraction, yFraction)))
}

func (x exact) apply(op func(a, b decimal.Decimal) decimal.Decimal, o ref.Val) ref.Val {
	if y, ok := o.(exact); ok {
		return exactOf(op(x.decimal(), y.decimal()))
	}
	return types.NoSuchOverloadErr()
}
