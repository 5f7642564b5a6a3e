package ddl

import (
	"strings"
	"testing"

	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

// migrate applies statements, and returns the changes of the last one.
func migrate(srv Server, st Statement, script string) (changes []Change) {
	w := shop()
	for sql := range strings.SplitSeq(script, "; ") {
		st.Text, st.Schema = sql, "shop"
		changes = Apply(&st, srv, w)
		for _, c := range changes {
			w[c.Name] = c.Table
		}
	}
	return changes
}

func TestLongUniqueKeys(t *testing.T) {
	srv := Server{MariaDB: true, Version: 101106, InnoDB: true, LongKeys: true}
	for script, want := range map[string]string{
		"CREATE TABLE n (a VARCHAR(2048) UNIQUE); ALTER TABLE n ADD b TEXT UNIQUE":    "shop.n (a b DB_ROW_HASH_1 DB_ROW_HASH_2)",
		"CREATE TABLE n (a VARCHAR(20) UNIQUE); ALTER TABLE n MODIFY a VARCHAR(2048)": "shop.n (a DB_ROW_HASH_1)",
		"CREATE TABLE n (a VARCHAR(2048), UNIQUE u (a)); DROP INDEX u ON n":           "shop.n (a)",
		"CREATE TABLE n (a VARCHAR(2048), KEY (a(5)), UNIQUE (a)); DROP INDEX a ON n": "shop.n (a DB_ROW_HASH_1)",
		"CREATE TABLE n (a VARCHAR(2048) UNIQUE) WITH SYSTEM VERSIONING":              "shop.n (a row_start row_end DB_ROW_HASH_1)",
	} {
		if got := brief(migrate(srv, Statement{}, script)); got != want {
			t.Errorf("%s: got %s, want %s", script, got, want)
		}
	}
	table := migrate(srv, Statement{}, "CREATE TABLE n (a VARCHAR(2048) NOT NULL UNIQUE)")[0].Table
	if key, known := table.PromotedKey(); key != nil || !known {
		t.Errorf("a hashed key is promoted: %v, %t", key, known)
	}
}

func TestGeneratedKeyStaysFirst(t *testing.T) {
	const create = "CREATE TABLE n (my_row_id BIGINT UNSIGNED NOT NULL AUTO_INCREMENT INVISIBLE PRIMARY KEY, a INT)"
	for script, want := range map[string]string{
		create + "; ALTER TABLE n ADD b INT FIRST":                                           "shop.n (my_row_id#1 b a)",
		create + "; ALTER TABLE n ADD b INT FIRST, ENGINE=MyISAM":                            "shop.n ?",
		create + "; ALTER TABLE n ADD b INT FIRST PARTITION BY KEY ()":                       "shop.n ?",
		strings.Replace(create, "AUTO_INCREMENT", "", 1) + "; ALTER TABLE n ADD b INT FIRST": "shop.n ?",
	} {
		if got := brief(migrate(Server{Version: 80033, InnoDB: true}, Statement{}, script)); got != want {
			t.Errorf("%s: got %s, want %s", script, got, want)
		}
	}
}

func TestMembersUnderBinaryConnection(t *testing.T) {
	for charset, want := range map[string]string{"utf8mb4": "é", "latin1": "Ã©"} {
		changes := migrate(Server{Version: 80033}, Statement{Connection: "binary"}, "CREATE TABLE n (e ENUM('é')) CHARSET "+charset)
		if table := changes[0].Table; table == nil || table.Columns[0].Members[0] != want {
			t.Errorf("%s: got %+v, want %s", charset, table, want)
		}
	}
}

func TestUnwind(t *testing.T) {
	for clauses, want := range map[string]string{
		"MODIFY a BIGINT":                          "id a? b",
		"CHANGE a b BIGINT, CHANGE b a INT UNIQUE": "id a? b?",
		"ADD c INT FIRST, MODIFY COLUMN b TEXT":    "id a b?",
		"CONVERT TO CHARACTER SET latin1":          "id a b",
		"MODIFY a INT FIRST":                       "",
		"MODIFY IF EXISTS a INT":                   "",
		"DROP a":                                   "",
	} {
		st, srv := &Statement{Text: "ALTER TABLE t " + clauses, Schema: "shop"}, Server{Version: 80033}
		var got []string
		if _, undo := Unwind(st, srv, tablename.Name{Schema: "shop", Table: "t"}); undo != nil {
			for _, c := range undo(Apply(st, srv, shop())[0].Table).Columns {
				if c.Redefined {
					c.Name += "?"
				}
				got = append(got, c.Name)
			}
		}
		if strings.Join(got, " ") != want {
			t.Errorf("%s: got %q, want %q", clauses, got, want)
		}
	}
}
