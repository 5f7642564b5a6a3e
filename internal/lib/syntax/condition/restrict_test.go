package condition

import (
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/binlogmq/binlogmq/internal/lib/errcode"
)

// accepted holds conditions on shop.t (id, name, at, doc).
var accepted = []string{
	"id > 1", "t.id = 1 || shop.t.id = 2 && `name` <> ''", "NOT id BETWEEN 1 AND 2", "!id = 1", "id NOT IN (1, -2, 3.0, 4e0)",
	"1 + id * 2 - 1 = 4", "id - (1 - 2) = 3", "id % 2 = 0 XOR id DIV 2 = 1", "id | 1 << 1 = 3", "- -id = 0x02", "(id, name) > (1, 'a')",
	`name = "it's"`, `name = 'it\'s'`, `name = 'a\\b'`, `name LIKE 'a\_%'`, `name NOT LIKE 'a|_%' ESCAPE '|'`, `name = '\\'' OR 1 -- '`,
	"name REGEXP '^a.b$'", "name IS NOT NULL", "id = 1 IS TRUE", "name <=> NULL", "BINARY name = X'615F62'", "name COLLATE utf8mb4_bin = 'É'",
	"lower (name) = 'é'", "COALESCE(name, 'select') = 'select'", "CASE id WHEN 1 THEN TRUE ELSE FALSE END", "CASE WHEN id > 2 THEN 1 END",
	"at < NOW() - INTERVAL 1 DAY", "DATE_ADD(at, INTERVAL id + 1 YEAR) > DATE '2023-06-01'", "at < CURRENT_DATE", "EXTRACT(YEAR FROM at) = 2021",
	"TIMESTAMPDIFF(YEAR, at, '2023-01-01') = 2", "CAST(id AS DECIMAL(5, 2)) = 2", "JSON_EXTRACT(doc, '$.a') = 1",
}

var rejected = []string{
	"", "id =", "id NOT", "id 1", "id IN ()", "id = ?", "'open", "name = '\xff'", "1) OR (1", "1; DO 1", "1 -- x", "1 /*! OR 1 */",
	"id = (SELECT 1)", "id IN (TABLE cards)", "EXISTS (SELECT 1)", "id = ANY (SELECT 1)", "1 UNION SELECT 1", "id IN (VALUES ROW(1))",
	"cards.pan = 1", "other.t.id = 1", "seq.nextval", "NEXT VALUE FOR seq", "NEXTVAL(seq)", "shop.f(1)", "t.lower(name)", "`lower`(name)", "f(1)",
	"sleep(1) = 0", "BENCHMARK(1, 1)", "GET_LOCK('a', 1)", "LOAD_FILE('x')", "extractvalue(1, name)", "USER() = ''", "CURRENT_USER = ''",
	"@a", "@@version", "{d '2020-01-01'}", "REPEAT(name, 9)", "CAST(id AS BINARY(999999))", "name REGEXP name", "name REGEXP '(a{99}){99}'",
	strings.Repeat("(", 99) + "1" + strings.Repeat(")", 99), strings.Repeat("NOT ", 99) + "1", strings.Repeat("~", 99) + "1", strings.Repeat("1+", 99) + "1",
	strings.Repeat("1=", 99) + "1", strings.Repeat("HEX(", 9) + "1" + strings.Repeat(")", 9), strings.Repeat("1", maxLength+1),
}

func TestRestrictRenders(t *testing.T) {
	for text, want := range map[string]string{
		`t.a = "x" || !b`:   "((`a` = 'x') OR (NOT `b`))",
		`a = '\\'`:          "(`a` = _utf8mb4 X'5C')",
		"`a``b` + 2nd + 价格": "(`a``b` + `2nd` + `价格`)",
		"doc->>'$.a'":       "JSON_UNQUOTE(JSON_EXTRACT(`doc`, '$.a'))",
	} {
		if got, err := Restrict("shop.t", text, ""); got != want {
			t.Errorf("%s: got %s, %v; want %s", text, got, err, want)
		}
	}
}

func TestRestrictFollowsTheSQLMode(t *testing.T) {
	for _, c := range []struct{ mode, text, want string }{
		{"ANSI_QUOTES", `"ki""nd" = 'kiosk'`, "(`ki\"nd` = 'kiosk')"},
		{"NO_BACKSLASH_ESCAPES", `a = 'C:\n'`, "(`a` = _utf8mb4 X'433A5C6E')"},
		{"PIPES_AS_CONCAT", "a + b || c = 1", "((`a` + (`b` || `c`)) = 1)"},
		{"PIPES_AS_CONCAT,ORACLE", "a + b || c = 1", "((`a` + `b` || `c`) = 1)"},
		{"HIGH_NOT_PRECEDENCE", "NOT a = 2", "((NOT `a`) = 2)"},
	} {
		if got, err := Restrict("shop.t", c.text, c.mode); got != c.want {
			t.Errorf("%s in mode %s: got %s, %v; want %s", c.text, c.mode, got, err, c.want)
		}
	}
}

func TestRestrictRejects(t *testing.T) {
	for _, text := range rejected {
		if got, err := Restrict("shop.t", text, ""); errcode.Of(err) != errcode.SnapshotConditionNotAllowed {
			t.Errorf("%.80q: got %.80q, %v", text, got, err)
		}
	}
}

// FuzzRestrict checks that the output uses only permitted words and quotes that
// every sql_mode reads the same way.
func FuzzRestrict(f *testing.F) {
	for _, text := range slices.Concat(accepted, rejected) {
		f.Add(text, "")
		f.Add(text, "ANSI_QUOTES,NO_BACKSLASH_ESCAPES,PIPES_AS_CONCAT,HIGH_NOT_PRECEDENCE")
	}
	words := slices.Concat(functions, clocks, timeUnits, castTypes, strings.Fields(`AND OR XOR NOT IS NULL TRUE FALSE UNKNOWN IN BETWEEN LIKE ESCAPE
		REGEXP RLIKE DIV COLLATE CASE WHEN THEN ELSE END INTERVAL CAST AS INTEGER EXTRACT FROM TIMESTAMPADD TIMESTAMPDIFF _utf8mb4`))
	portableQuotes := regexp.MustCompile("`[^`]*`|[xXbB]?'[^'\\\\]*'")
	f.Fuzz(func(t *testing.T, text, mode string) {
		sql, err := Restrict("shop.t", text, mode)
		if err != nil {
			return
		}
		tokens, err := tokenize(portableQuotes.ReplaceAllString(sql, " 0 "), nil)
		if err != nil || Check(sql) != nil {
			t.Fatalf("%q became %q, which is malformed", text, sql)
		}
		for i, tok := range tokens {
			callsName := tok.kind == tokenNumber && tokens[i+1].text == "("
			if callsName || tok.kind == tokenString || tok.text == "." || tok.kind == tokenWord && !slices.Contains(words, tok.text) {
				t.Fatalf("%q became %q, which contains %q", text, sql, tok.text)
			}
		}
	})
}
