package ddl

import (
	"fmt"
	"testing"
)

var generatedCases = map[string]string{
	"CREATE TABLE t (a INT, `G` INT AS (A + 1) STORED, h mytype GENERATED ALWAYS AS (`g` * t.b), CHECK (CAST(a AS CHAR) > ''))": "map[g:[a] h:[b g]]",
	"CREATE OR REPLACE TABLE s.t (a INT DEFAULT (b), s TIMESTAMP(6) AS ROW START, KEY ((a + 1)))":                               "map[a :[b]]",
	"CREATE TABLE t AS (SELECT a AS b FROM u)": "map[]",
	"ALTER TABLE t ADD g INT AS (a), ADD COLUMN (h INT AS (b), i INT), MODIFY j INT AS (c), CHANGE COLUMN k l INT AS (d) FIRST": "map[g:[a] h:[b] j:[c] l:[d]]",
	"SET STATEMENT x=1 FOR ALTER ONLINE TABLE IF EXISTS t WAIT 1 ADD COLUMN IF NOT EXISTS g INT /*!50700 AS (a) */":             "map[g:[a]]",

	// Keywords that can also be the names of columns.
	"ALTER TABLE t ADD g DATE AS (CAST(a AS DATE) + INTERVAL 1 DAY - INTERVAL n MONTH)":                            "map[g:[a n]]",
	"ALTER TABLE t ADD g INT AS (EXTRACT(YEAR FROM day) + TIMESTAMPDIFF(HOUR, DATE '2020-01-01', date))":           "map[g:[date day]]",
	"ALTER TABLE t ADD g INT AS (CASE WHEN a IS NULL THEN b ELSE NULL END AND NOT c DIV 1e3 OR 1st LIKE _utf8'd')": "map[g:[1st a b c]]",
	"ALTER TABLE t ADD g TEXT AS (CONVERT(doc->>'$.a' USING latin1) COLLATE latin1_bin)":                           "map[g:[doc]]",
	"ALTER TABLE t ADD g TEXT AS (CONCAT(TRIM(LEADING x FROM y), \"z\", SUBSTRING(s FROM 1 FOR n)))":               "map[g:[n s x y]]",
}

func TestDeclaredGenerated(t *testing.T) {
	for sql, want := range generatedCases {
		if got := fmt.Sprint(DeclaredGenerated(&Statement{Text: sql}, Server{Version: 80400})); got != want {
			t.Errorf("%s: got %s, want %s", sql, got, want)
		}
	}
}

func TestShownGenerated(t *testing.T) {
	for expression, want := range map[string]string{
		"concat(`A`,_utf8mb4\\'`it\\\\\\'s\\',`b``c`)": "map[g:[a b`c]]", // MySQL 8
		"concat(`a`,'`it\\'s',`b`)":                    "map[g:[a b]]",
		`lcase("a")`:                                   "map[g:[a]]", // ANSI_QUOTES
		"lcase(a)":                                     "map[g:[a]]", // sql_quote_show_create=0
		"ROW END":                                      "map[]",
		"":                                             "map[]",
	} {
		got := ShownGenerated([]ShownColumn{{Name: "a"}, {Name: "b"}, {Name: "b`c"}, {Name: "G", Generation: expression}}, Server{Version: 80400})
		if fmt.Sprint(got) != want {
			t.Errorf("%s: got %v, want %s", expression, got, want)
		}
	}
}

func FuzzGenerated(f *testing.F) {
	for sql := range generatedCases {
		f.Add(sql, uint64(0))
	}
	f.Fuzz(func(t *testing.T, sql string, mode uint64) {
		found := DeclaredGenerated(&Statement{Text: sql, SQLMode: mode}, Server{Version: 80400})
		shown := ShownGenerated([]ShownColumn{{Name: "g", Generation: sql}}, Server{Version: 80400})
		if len(found) > len(sql) || len(shown) > 2 {
			t.Errorf("%q has the columns %v", sql, found)
		}
	})
}
