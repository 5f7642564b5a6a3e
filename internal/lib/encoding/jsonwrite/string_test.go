package jsonwrite

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"math/rand/v2"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/binlogmq/binlogmq/test/testenv/leak"
)

func TestMain(m *testing.M) { leak.Main(m) }

// reference is what encoding/json writes without HTML escaping, but with an escape for each invalid byte.
func reference(t testing.TB, s []byte) string {
	t.Helper()
	var parts []string
	from := 0
	for i, r := range string(s) {
		if r == utf8.RuneError && !bytes.HasPrefix(s[i:], []byte("\ufffd")) {
			parts = append(parts, escapeValid(t, s[from:i]))
			from = i + 1
		}
	}
	parts = append(parts, escapeValid(t, s[from:]))
	return `"` + strings.Join(parts, `\ufffd`) + `"`
}

// escapeValid returns what encoding/json writes between the quotes for valid UTF-8.
func escapeValid(t testing.TB, s []byte) string {
	t.Helper()
	var b bytes.Buffer
	e := json.NewEncoder(&b)
	e.SetEscapeHTML(false)
	if err := e.Encode(string(s)); err != nil {
		t.Fatal(err)
	}
	return strings.TrimSuffix(b.String(), "\"\n")[1:]
}

var samples = []string{
	"", "a", "plain", "exactly8", "exactly8exactly8", "nine char",
	`quote " back \ slash /`, "tab\tnl\ncr\rbs\bff\fnul\x00esc\x1bdel\x7f",
	"<&>", "ünïcødé 漢字 😀", "\u2028 and \u2029", "\u2027\u202a", "\ufffd",
	"\xff", "abc\xffdef", "\xc3", "long enough \xe2\x82", "\xed\xa0\x80", "\xf4\x90\x80\x80", "\xc0\xaf",
	strings.Repeat("x", 1000), strings.Repeat(`"`, 33), strings.Repeat("é", 100),
	"1234567\"", "12345678\"", "\"1234567", "12345678901234\x01", "1234567\xc3\xa9", "1234567é8901234",
	"!!!!!!!!", " \x1f !\x1f#[\\]", "\x80\x81\x82\x83\x84\x85\x86\x87",
}

func check(t *testing.T, s []byte) {
	t.Helper()
	want := reference(t, s)
	if got := string(AppendString(nil, s)); got != want {
		t.Errorf("AppendString(%q) = %s, want %s", s, got, want)
	}
	// Close must give the same result for any prefix and slice capacity.
	d := append([]byte(`{"é":"`), s...)
	if got := string(Close(d[:len(d):len(d)], len(`{"é":"`))); got != `{"é":`+want {
		t.Errorf("Close(%q) = %s, want %s", s, got, want)
	}
	if utf8.Valid(s) {
		if got := string(CloseUTF8(append([]byte{'"'}, s...), 1)); got != want {
			t.Errorf("CloseUTF8(%q) = %s, want %s", s, got, want)
		}
	}
	l := AppendLatin1([]byte("x"), s)[1:]
	var back string
	if !utf8.Valid(l) {
		t.Errorf("AppendLatin1(%q) is not UTF-8", s)
	}
	if err := json.Unmarshal(l, &back); err != nil {
		t.Fatalf("AppendLatin1(%q) = %s: %v", s, l, err)
	}
	var raw []byte
	for _, r := range back {
		if r > 0xff {
			t.Fatalf("AppendLatin1(%q) holds %U", s, r)
		}
		raw = append(raw, byte(r))
	}
	if !bytes.Equal(raw, s) {
		t.Errorf("AppendLatin1(%q) reads back as %q", s, raw)
	}
	if got, want := string(AppendBase64(nil, s)), `"`+base64.StdEncoding.EncodeToString(s)+`"`; got != want {
		t.Errorf("AppendBase64(%q) = %s, want %s", s, got, want)
	}
}

func TestAppend(t *testing.T) {
	for _, s := range samples {
		check(t, []byte(s))
	}
	check(t, []byte("start\""+strings.Repeat("é\xff\t", large)))
	// Large texts are escaped in place, whether they grow at the start or at the end.
	check(t, []byte("\x01"+strings.Repeat("é’ text", large/4)))
	check(t, []byte(strings.Repeat("é’ text", large/4)+"\x01"))
	pieces := []string{"a", "text ", "#", "]", "\"", "\\", "\n", "\x01", "é", "’", "漢", "😀", "\u2028", "\xe2\x80"}
	random := rand.New(rand.NewPCG(1, 2))
	for range 5000 {
		var s []byte
		kinds := 1 + random.IntN(len(pieces))
		for range random.IntN(30) {
			s = append(s, pieces[random.IntN(kinds)]...)
		}
		check(t, s)
	}
	// Every byte at every index in words and tails.
	for n := 1; n < 20; n++ {
		for at := range n {
			for c := range 256 {
				s := bytes.Repeat([]byte("x"), n)
				s[at] = byte(c)
				check(t, s)
			}
		}
	}
}

func FuzzAppend(f *testing.F) {
	for _, s := range samples {
		f.Add([]byte(s))
	}
	f.Fuzz(func(t *testing.T, s []byte) { check(t, s) })
}

func TestNoAllocation(t *testing.T) {
	dst := make([]byte, 0, 8192)
	s := []byte("café \"" + strings.Repeat("text ", 50))
	if n := testing.AllocsPerRun(100, func() {
		d := AppendString(dst, s)
		d = AppendLatin1(d, s)
		d = AppendBase64(d, s)
		d = append(d, '"')
		at := len(d)
		d = append(d, s...)
		Close(d, at)
	}); n != 0 {
		t.Errorf("%v allocations", n)
	}
}

func BenchmarkAppendString(b *testing.B) {
	for name, s := range map[string]string{
		"ascii8": "shipping", "ascii40": strings.Repeat("address ", 5), "ascii1k": strings.Repeat("text ", 200),
		"chinese1k": strings.Repeat("漢字かな", 83), "latin": strings.Repeat("müßig ", 30), "quotes": strings.Repeat(`{"a":1}`, 20),
	} {
		b.Run(name, func(b *testing.B) {
			src, dst := []byte(s), make([]byte, 0, 1<<14)
			b.SetBytes(int64(len(src)))
			b.ReportAllocs()
			for b.Loop() {
				dst = AppendString(dst[:0], src)
			}
		})
	}
}
