package schema

import (
	"strings"
	"testing"

	"github.com/binlogmq/binlogmq/connector/binlog"
	"github.com/binlogmq/binlogmq/connector/ddl"
)

// reviewLocal reviews statements that are separated by semicolons. Those after "read:" are replicated.
func reviewLocal(statements string) (harmless, traceable bool) {
	h, srv := NewHistory(nil), ddl.Server{Version: 80033, InnoDB: true}
	for _, create := range []string{
		"CREATE TABLE t (id INT PRIMARY KEY, v VARCHAR(9), KEY plain (v), UNIQUE u (v)) CHARSET latin1",
		"CREATE TABLE coded (code INT NOT NULL, v INT, KEY plain (v), UNIQUE u (code)) CHARSET latin1",
	} {
		for _, c := range ddl.Apply(&ddl.Statement{Text: create, Schema: "shop"}, srv, alteredTables{h: h}) {
			h.defs.setBase(c.Name, c.Table)
		}
	}
	review := h.LocalDDL(ViewOptions{Server: srv})
	harmless = true
	for text := range strings.SplitSeq(statements, "; ") {
		text, replicated := strings.CutPrefix(text, "read: ")
		harmless = review.Add(&binlog.Statement{Text: []byte(text), Schema: []byte("shop")}, !replicated) && harmless
	}
	return harmless, review.Traceable()
}

func TestLocalDDLIsHarmless(t *testing.T) {
	for want, cases := range map[bool][]string{
		true: {
			"ALTER TABLE unknown ADD INDEX (v), ALGORITHM=INPLACE",
			"DROP INDEX u ON t",
			"DROP INDEX plain ON coded",
			"CREATE INDEX i ON coded (v); DROP INDEX i ON coded",
			"ALTER TABLE t MODIFY v VARCHAR(9) COMMENT 'x'",
			"CREATE TABLE n (id INT); CREATE VIEW w AS SELECT 1",
			"read: TRUNCATE t",
		},
		false: {
			"DROP INDEX u ON coded",
			"DROP INDEX i ON unknown",
			"ALTER TABLE t DROP PRIMARY KEY",
			"ALTER TABLE t MODIFY v VARCHAR(3); ALTER TABLE t MODIFY v VARCHAR(9)",
			"ALTER TABLE t CHARSET ascii; ALTER TABLE t MODIFY v VARCHAR(9)",
			"ALTER TABLE t ADD w INT",
			"ALTER TABLE t DROP FOREIGN KEY f",
			"ALTER TABLE t DROP PARTITION p",
			"CREATE TABLE n LIKE t",
			"RENAME TABLE t TO n",
			"TRUNCATE t",
			"DROP TABLE t",
			"DROP DATABASE shop",
		},
	} {
		for _, statements := range cases {
			if got, _ := reviewLocal(statements); got != want {
				t.Errorf("%s: harmless is %v", statements, got)
			}
		}
	}
}

// I16: local steps are recorded last, which is wrong if a replicated one has built on them.
func TestLocalDDLIsTraceable(t *testing.T) {
	const rename = "ALTER TABLE t RENAME COLUMN v TO w"
	for statements, want := range map[string]bool{
		"read: CREATE TABLE n LIKE t; " + rename:     true,
		rename + "; read: ALTER TABLE t ADD x INT":   true,
		rename + "; read: CREATE TABLE n (id INT)":   true,
		rename + "; read: CREATE TABLE n LIKE t":     false,
		rename + "; read: RENAME TABLE t TO n":       false,
		"RENAME TABLE t TO n WITH AN UNKNOWN CLAUSE": false,
	} {
		if _, got := reviewLocal(statements); got != want {
			t.Errorf("%s: traceable is %v", statements, got)
		}
	}
}
