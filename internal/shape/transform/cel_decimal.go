package transform

import (
	"errors"
	"reflect"
	"strings"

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
	return append(options, cel.Function("decimal", conversions...))
}

func toDecimal(v ref.Val) ref.Val {
	switch v := v.(type) {
	case exact:
		return v
	case types.Int:
		return exact{decimal.NewFromInt(int64(v))}
	case types.Uint:
		return exact{decimal.NewFromUint64(uint64(v))}
	case types.String:
		return parseDecimal(string(v))
	}
	return types.NoSuchOverloadErr()
}

func parseDecimal(text string) ref.Val {
	if len(text) <= maxDecimalText && !strings.ContainsAny(text, "eE") {
		if d, err := decimal.NewFromString(text); err == nil {
			return exact{d}
		}
	}
	return types.NewErr("invalid decimal")
}

// exact is a value of decimalType. Its methods implement ref.Val and the traits.
type exact struct{ d decimal.Decimal }

func (x exact) Type() ref.Type                 { return decimalType }
func (x exact) Value() any                     { return x.d }
func (x exact) ConvertToType(ref.Type) ref.Val { return types.NoSuchOverloadErr() }
func (x exact) Equal(o ref.Val) ref.Val        { return types.Bool(x.Compare(o) == types.IntZero) }
func (x exact) Negate() ref.Val                { return exact{x.d.Neg()} }
func (x exact) Add(o ref.Val) ref.Val          { return x.apply(decimal.Decimal.Add, o) }
func (x exact) Subtract(o ref.Val) ref.Val     { return x.apply(decimal.Decimal.Sub, o) }
func (x exact) Multiply(o ref.Val) ref.Val     { return x.apply(decimal.Decimal.Mul, o) }

func (x exact) ConvertToNative(reflect.Type) (any, error) { return nil, errors.ErrUnsupported }

func (x exact) Compare(o ref.Val) ref.Val {
	if y, ok := o.(exact); ok {
		return types.Int(x.d.Cmp(y.d))
	}
	return types.NoSuchOverloadErr()
}

func (x exact) apply(op func(a, b decimal.Decimal) decimal.Decimal, o ref.Val) ref.Val {
	if y, ok := o.(exact); ok {
		return exact{op(x.d, y.d)}
	}
	return types.NoSuchOverloadErr()
}
