package ddl

import (
	"strings"
	"testing"
)

// encodedTwice returns an expression as MySQL 8 shows it.
func encodedTwice(expression string) string {
	var shown strings.Builder
	for _, b := range []byte(expression) {
		shown.WriteRune(rune(b))
	}
	return shown.String()
}

func derivedInputs(g Generated, column string) string {
	return strings.Join(g[column+derivedSuffix], " ")
}

func TestShownDerivedInputs(t *testing.T) {
	mysql, mariadb := Server{Version: 80400}, Server{MariaDB: true, Version: 101100}
	const expression = "DEFAULT_GENERATED"
	for name, c := range map[string]struct {
		server Server
		column ShownColumn
		want   string
	}{
		"accents":          {mysql, ShownColumn{Generation: encodedTwice("replace(`Téléphone`,_utf8mb4\\' \\',_utf8mb4\\'\\')")}, "téléphone"},
		"Chinese":          {mysql, ShownColumn{Generation: encodedTwice("concat(`email`,`电话`)")}, "电话"},
		"encoded once":     {mariadb, ShownColumn{Generation: "lcase(`téléphone`)"}, ""},
		"unresolved":       {mysql, ShownColumn{Generation: "lower(`t?l?phone`)"}, "email téléphone 电话"},
		"a keyword":        {mysql, ShownColumn{Generation: "cast(`email` as char charset utf8mb4)"}, ""},
		"default":          {mysql, ShownColumn{Default: "lower(`email`)", Extra: expression}, "email"},
		"default, accents": {mysql, ShownColumn{Default: encodedTwice("`téléphone`"), Extra: expression}, "téléphone"},
		"the time":         {mysql, ShownColumn{Default: "CURRENT_TIMESTAMP", Extra: expression}, ""},
		"a literal":        {mysql, ShownColumn{Default: "email"}, ""},
		"MariaDB":          {mariadb, ShownColumn{Default: "lcase(`email`)"}, "email"},
		"MariaDB, literal": {mariadb, ShownColumn{Default: "'email'"}, ""},
		"a sequence":       {mariadb, ShownColumn{Default: "nextval(`shop`.`ids`)"}, ""},
	} {
		c.column.Name = "g"
		found := ShownGenerated([]ShownColumn{{Name: "email"}, {Name: "Téléphone"}, {Name: "电话"}, c.column}, c.server)
		if got := derivedInputs(found, "g"); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
		if _, generated := found["g"]; generated != (c.column.Generation != "") {
			t.Errorf("%s: generated is %t", name, generated)
		}
	}
}

func TestDeclaredDefaults(t *testing.T) {
	for clause, want := range map[string]string{
		"ADD g TEXT DEFAULT (LOWER(Email)) NOT NULL":                 "email",
		"ALTER COLUMN g SET DEFAULT (CONCAT(a, b))":                  "a b",
		"ADD g TEXT DEFAULT LOWER(email) COMMENT 'x'":                "email",
		"MODIFY g TEXT DEFAULT email AFTER id":                       "email",
		"ADD g INT DEFAULT CASE WHEN a THEN b END UNIQUE":            "a b",
		"ADD g DATE DEFAULT (CURRENT_DATE + INTERVAL 1 DAY)":         "",
		"ADD g TIMESTAMP DEFAULT CURRENT_TIMESTAMP ON UPDATE NOW(0)": "",
		"ADD g BIT DEFAULT b'0'":                                     "",
		"ADD g DOUBLE DEFAULT 1.5 UNIQUE":                            "",
		"ADD g INT DEFAULT -1":                                       "",
		"ADD g TEXT DEFAULT 'email'":                                 "",
		"ADD g TEXT DEFAULT NULL":                                    "",
		"ADD g INT SERIAL DEFAULT VALUE":                             "",
		"ALTER g DROP DEFAULT":                                       "",
	} {
		found := DeclaredGenerated(&Statement{Text: "ALTER TABLE t " + clause}, Server{MariaDB: true, Version: 101100})
		if got := derivedInputs(found, "g"); got != want || found["g"] != nil {
			t.Errorf("%s: got %v, want %q", clause, found, want)
		}
	}
}
