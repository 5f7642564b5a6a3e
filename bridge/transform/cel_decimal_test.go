package transform

import (
	"testing"

	"cel.dev/cel-go/common/types"
	"cel.dev/cel-go/common/types/ref"
	"github.com/shopspring/decimal"
)

func FuzzShortDecimal(f *testing.F) {
	seeds := []string{"0", "-0.0", "0.5", "-0.50", "1.", "-1.25", "1.249", "999999999999999999", "-0.99999999999999999", "9999999999999999999", "1.2.3", "-", ".5", "1e3"}
	for _, a := range seeds {
		for _, b := range seeds {
			f.Add(a, b)
		}
	}
	f.Fuzz(func(t *testing.T, a, b string) {
		x, xShort := parseShortDecimal([]byte(a))
		y, yShort := parseShortDecimal([]byte(b))
		if !xShort || !yShort {
			return
		}
		wantX, wantY := decimal.RequireFromString(a), decimal.RequireFromString(b)
		if got := x.Compare(y); got != types.Int(wantX.Cmp(wantY)) || !x.decimal().Equal(wantX) {
			t.Errorf("%s is read as %s, and compares to %s as %v", a, x.decimal(), b, got)
		}
		for _, c := range []struct {
			got  ref.Val
			want decimal.Decimal
		}{{x, wantX}, {x.Add(y), wantX.Add(wantY)}, {x.Multiply(y), wantX.Mul(wantY)}} {
			if got, want := c.got.(exact).text(), exactOf(c.want).text(); got != want {
				t.Errorf("%s and %s give %s, want %s", a, b, got, want)
			}
		}
	})
}
