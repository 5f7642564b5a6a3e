package jsonwrite

import (
	"encoding/json"
	"testing"
)

func TestEscapeLikeJackson(t *testing.T) {
	got := EscapeLikeJackson(AppendString([]byte("👍"), []byte("ok👍 \x1b\n\\u001b é\u2028")), len("👍"))
	if want := `👍"ok\uD83D\uDC4D \u001B\n\\u001b é` + "\u2028\""; string(got) != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func FuzzEscapeLikeJackson(f *testing.F) {
	f.Add([]byte("ok👍\x00\\\xf0"))
	f.Fuzz(func(t *testing.T, text []byte) {
		var got, want string
		if err := json.Unmarshal(AppendString(nil, text), &want); err != nil {
			t.Fatal(err)
		}
		if err := json.Unmarshal(EscapeLikeJackson(AppendString(nil, text), 0), &got); err != nil || got != want {
			t.Errorf("got %q, %v; want %q", got, err, want)
		}
	})
}

func TestAppendJavaFloat(t *testing.T) {
	for f, want := range map[float64]string{0: "0.0", 1.5: "1.5", -100: "-100.0", 1e7: "1.0E7", 0.001: "0.001", 0.00012: "1.2E-4"} {
		if got := AppendJavaFloat(nil, f, 64); string(got) != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

func TestAsJavaDecimal(t *testing.T) {
	for plain, want := range map[string]string{
		"0.0000000000": "0E-10", "0.0000000123": "1.23E-8", "-0.00000010": "-1.0E-7", "0.0000001": "1E-7",
		"0.0000010": "0.0000010", "0.000000": "0.000000", "10.00000001": "10.00000001", "7": "7",
	} {
		if got := string(AsJavaDecimal([]byte("x"+plain), 1)); got != "x"+want {
			t.Errorf("%s: got %s, want x%s", plain, got, want)
		}
	}
}
