package sqllex

import (
	"bytes"
	"fmt"
	"strings"
	"testing"

	"github.com/binlogmq/binlogmq/test/testenv/mutate"
)

var (
	mysql = &Server{Version: 80400}
	maria = &Server{MariaDB: true, Version: 101106}
)

// In want, each token is the first letter of its kind, a colon and its text. "open" marks one that does not end.
var examples = []struct {
	sql  string
	mode uint64
	srv  *Server
	want string
}{
	{"SET @a.é_$1=2", 0, nil, "w:SET w:@a s:. w:é_$1 s:= w:2"},
	{"a 'b''c' \"d\" `e``f`", 0, nil, "w:a t:'b''c' t:\"d\" q:`e``f`"},
	{`a 'b\'c' d`, 0, nil, `w:a t:'b\'c' w:d`},
	{`a 'b\'c' d`, ModeNoBackslashEscapes, nil, `w:a t:'b\' w:c t:' d open`},
	{`a "b\" c`, ModeAnsiQuotes, nil, `w:a q:"b\" w:c`},
	{`a "b\" c`, 0, nil, `w:a t:"b\" c open`},
	{`a 'b\`, 0, nil, `w:a t:'b\ open`},
	{"a [b]]c]", ModeMSSQL, nil, "w:a q:[b]]c]"},
	{"a [b]", 0, nil, "w:a s:[ w:b s:]"},
	{"a # '\nb -- '\nc /* ' */ d --", 0, nil, "w:a w:b w:c w:d"},
	{"a --1", 0, nil, "w:a s:- s:- w:1"},
	{"a /*/ b", 0, nil, "w:a open"},
	{"a /*!99999 b */ /*M!999999 c*/", 0, nil, "w:a w:b w:c"},
	{"a /*!80400 b */ /*!80401 c */ /*M! d */ /*!12 */", 0, mysql, "w:a w:b w:12"},
	{"a /*!50600 b */ /*!80000 c */ /*M!80000 d */ /*M!1011067 */ /*M!110000 e */", 0, maria, "w:a w:b w:d w:7"},
}

func TestNext(t *testing.T) {
	for _, c := range examples {
		l := Lexer{Rest: []byte(c.sql), Mode: c.mode, Server: c.srv}
		var got []string
		for {
			token := l.Next()
			if token.Kind != End {
				got = append(got, fmt.Sprintf("%c:%s", " wqts"[token.Kind], token.Raw))
			}
			if token.Open {
				got = append(got, "open")
			}
			if token.Kind == End {
				break
			}
		}
		if got := strings.Join(got, " "); got != c.want {
			t.Errorf("%q in mode %#x:\n got %s\nwant %s", c.sql, c.mode, got, c.want)
		}
	}
}

// checkScan checks what redaction relies on: the tokens are the whole statement, a token
// that does not end is the last, and each token means the same without its surroundings.
func checkScan(sql []byte, mode uint64, srv *Server) error {
	l := Lexer{Rest: sql, Mode: mode, Server: srv}
	var joined []byte
	for token := l.Scan(); token.Kind != End; token = l.Scan() {
		if len(token.Raw) == 0 || token.Open && len(l.Rest) > 0 {
			return fmt.Errorf("%q has the token %+v", sql, token)
		}
		alone := Lexer{Rest: token.Raw, Mode: mode, Server: srv}
		if again := alone.Scan(); again.Kind != token.Kind || again.Open != token.Open || len(alone.Rest) > 0 {
			return fmt.Errorf("%q has the token %+v, which alone is %+v", sql, token, again)
		}
		joined = append(joined, token.Raw...)
	}
	if !bytes.Equal(joined, sql) {
		return fmt.Errorf("the tokens of %q give %q", sql, joined)
	}
	return nil
}

func FuzzScan(f *testing.F) {
	for _, c := range examples {
		f.Add([]byte(c.sql), c.mode)
	}
	f.Fuzz(func(t *testing.T, sql []byte, mode uint64) {
		for _, srv := range []*Server{nil, mysql, maria} {
			if err := checkScan(sql, mode, srv); err != nil {
				t.Fatal(err)
			}
		}
	})
}

func TestMutatedStatements(t *testing.T) {
	var statements []string
	for _, c := range examples {
		statements = append(statements, c.sql)
	}
	modes := []uint64{0, ModeAnsiQuotes, ModeMSSQL, ModeNoBackslashEscapes}
	mutate.Run(t, mutate.New(statements, []string{"/*", "*/", "/*!", "/*M!", "--", "#"}), 5000, func(sql string) error {
		return checkScan([]byte(sql), modes[len(sql)%len(modes)], maria)
	})
}
