package jsonwrite

import (
	"bytes"
	"testing"
)

func TestAppendPlainSeesEveryByte(t *testing.T) {
	for n := 1; n < 75; n++ {
		for at := range n {
			for c := range 256 {
				s := bytes.Repeat([]byte{'a'}, n)
				s[at] = byte(c)
				want := "x"
				plain := c >= ' ' && c < 0x80 && c != '"' && c != '\\'
				if plain {
					want = `x"` + string(s) + `"`
				}
				got, ok := AppendPlain(append(make([]byte, 0, n+3), 'x'), s)
				if string(got) != want || ok != plain {
					t.Fatalf("%q gives %q, %t", s, got, ok)
				}
			}
		}
	}
}
