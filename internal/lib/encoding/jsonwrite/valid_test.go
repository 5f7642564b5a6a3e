package jsonwrite

import (
	"bytes"
	"encoding/json"
	"strings"
	"testing"
)

const validSample = ` {"a": [1, -0.5e+10, 0, 2E3, true,false,null, {}, [ ]], "é\n\u00Af\\" :"long enough for words"}` + "\n"

func checkValid(t *testing.T, b []byte) {
	if got := Valid(b); got != json.Valid(b) {
		t.Fatalf("Valid(%q) = %t", b, got)
	}
}

func TestValidAgreesWithEncodingJSON(t *testing.T) {
	if end := skipValue([]byte(validSample), 1, 0); end != len(validSample)-1 {
		t.Errorf("the fast path ends at %d", end)
	}
	for i := range len(validSample) {
		checkValid(t, []byte(validSample[:i]))
		checkValid(t, []byte(validSample[:i]+validSample[i+1:]))
		for c := range 256 {
			b := []byte(validSample)
			b[i] = byte(c)
			checkValid(t, b)
		}
	}
}

func FuzzValid(f *testing.F) {
	for _, s := range []string{validSample, "01", "-", "1.", "[1,]", `{"a":1,}`, strings.Repeat("[", 200) + strings.Repeat("]", 200)} {
		f.Add([]byte(s))
	}
	f.Fuzz(checkValid)
}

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
