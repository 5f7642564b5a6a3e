package tableread

import (
	"strings"
	"testing"
)

func TestIndexesThatServeAKey(t *testing.T) {
	for _, c := range []struct {
		index        string
		unique, want bool
	}{
		{"shop no", false, true},
		{"NO shop other", false, true},
		{"no", true, true},
		{"shop", false, false},
		{"shop other no", true, false},
		{"other shop no", true, false},
	} {
		if got := serves(strings.Fields(c.index), c.unique, []string{"shop", "no"}); got != c.want {
			t.Errorf("%+v: got %t", c, got)
		}
	}
}
