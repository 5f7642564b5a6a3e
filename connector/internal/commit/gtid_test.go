package commit

import "testing"

const sidA, sidB = "3e11fa47-71ca-11e1-9e33-c80aa9429562", "4e11fa47-71ca-11e1-9e33-c80aa9429562"

func TestParseOwned(t *testing.T) {
	for text, want := range map[string]string{
		"":                                  "",
		sidA + ":6#13:5#12":                 sidA + ":5-6",
		sidA + ":5#12" + sidB + ":1#9":      sidA + ":5," + sidB + ":1",
		sidA + ":5#12," + sidB + ":1#9":     sidA + ":5," + sidB + ":1",
		sidA + ":5#12" + sidA + ":blue:1#9": sidA + ":5:blue:1",
	} {
		if got, err := parseOwned(text); err != nil || got.String() != want {
			t.Errorf("%q: %q, %v", text, got.String(), err)
		}
	}
}

func FuzzParseOwned(f *testing.F) {
	f.Add(sidA + ":5#12" + sidB + ":1#9")
	f.Fuzz(func(_ *testing.T, text string) { _, _ = parseOwned(text) })
}
