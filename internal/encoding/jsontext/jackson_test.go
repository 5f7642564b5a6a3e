package jsontext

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
