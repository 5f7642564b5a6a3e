//go:build integration

package operations

import (
	"strings"
	"testing"

	"github.com/binlogmq/binlogmq/test/process"
	"github.com/binlogmq/binlogmq/test/testenv"
)

// I16: a generated column publishes nothing that its inputs hide.
func TestGeneratedColumnsOfHiddenOnes(t *testing.T) {
	t.Parallel()
	for _, name := range testenv.ByTier([]string{"mariadb"}, []string{"mysql", "mariadb", "mysql84 log", "mysql84"}) {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			kind, fromLog := strings.CutSuffix(name, " log")
			s := newRuledSink(t, kind)
			insert := func(table, id string) {
				s.exec("INSERT INTO $DB." + table + " (id, password, phone, n) VALUES (" + id + ", '" + secret + "', '" + secret + "', " + id + ")")
			}
			row := func(id string) string {
				return `{"id":` + id + `,"phone":"********","n":` + id + `,"next":` + id + `1,"initial":"` + secret[:1] + `"}`
			}
			s.exec("DROP TABLE $DB.users_2", "ALTER TABLE $DB.users DROP email",
				"ALTER TABLE $DB.users ADD quoted TEXT AS (CONCAT('it''s `', password)) STORED, ADD same TEXT AS (phone) VIRTUAL, "+
					"ADD chained TEXT AS (CONCAT(same, n)) VIRTUAL, ADD `next` INT AS (n * 10 + 1) STORED, ADD initial TEXT AS (LEFT(password, 1)) STORED")
			s.capture("exclude: [password], keep: [initial]")
			if fromLog {
				s.more += "\n    schema: log"
			}
			s.set("codec: maxwell", `columns: [{table: "$DB.*", mask: [phone], if_exists: true}]`)
			s.expect(t, 0, "check", "captured columns: id, phone, n, same, chained, next, initial", "so column chained, which is computed from it, is removed")
			s.expect(t, 0, "preview --tables "+s.database+".users", row("1"))
			p := process.Start(t, s.text())
			p.AwaitReady()
			insert("users", "4")
			s.awaitRow(t, p, "users", row("4"))
			holds(t, "the log", p.Log(), "generated column is removed", "keep: [quoted]", "keep: [same]")

			s.exec("ALTER TABLE $DB.users ADD later TEXT AS (CONCAT(password, '!')) STORED", "UPDATE $DB.users SET n = 5, id = 5 WHERE id = 4",
				"CREATE TABLE $DB.twin LIKE $DB.users", "CREATE TABLE $DB.bak (PRIMARY KEY (id)) SELECT * FROM $DB.users")
			insert("twin", "6")
			s.awaitRow(t, p, "users", row("5"))
			s.awaitRow(t, p, "twin", row("6"))
			s.awaitRow(t, p, "bak", row("1"))
			if r := command(t, patience, "", "snapshot", "start", "--wait", "-c", p.ConfigFile()); r.code != 0 {
				t.Fatal(r.out, r.errs)
			}
			for _, table := range []string{"users", "bak"} {
				holds(t, "the snapshot", s.awaitRow(t, p, table, row("2")), "bootstrap")
			}

			s.set("codec: maxwell", `columns: [{table: "$DB.*", mask: [phone], if_exists: true}, {table: $DB.counts, keep: [digits]}]`)
			s.exec("CREATE TABLE $DB.counts (phone VARCHAR(20), digits INT AS (LENGTH(phone)) VIRTUAL)", "INSERT INTO $DB.counts (phone) VALUES ('12')")
			s.awaitRow(t, p, "counts", `{"phone":"********"}`)
			p.WriteConfig(s.text())
			if r := command(t, patience, "", "reload", "-c", p.ConfigFile()); r.code != 0 {
				t.Fatal(r.out, r.errs)
			}
			s.exec("INSERT INTO $DB.counts (phone) VALUES ('123')")
			s.awaitRow(t, p, "counts", `{"phone":"********","digits":3}`)

			// The expressions are gone before their rows are read.
			p.Kill()
			s.exec("ALTER TABLE $DB.users ADD brief TEXT AS (phone) STORED")
			insert("users", "7")
			s.exec("ALTER TABLE $DB.users DROP brief, DROP quoted, DROP chained",
				"CREATE TABLE $DB.keyed (phone VARCHAR(20), k VARCHAR(20) AS (phone) STORED, n INT, UNIQUE (k))", "INSERT INTO $DB.keyed (phone, n) VALUES ('"+secret+"', 8)")
			if kind == "mariadb" {
				s.exec("ALTER TABLE $DB.users CHANGE phone mobile VARCHAR(20)", "UPDATE $DB.users SET n = 9 WHERE id = 1")
			} else {
				s.exec("ALTER TABLE $DB.keyed ADD PRIMARY KEY (k)", "UPDATE $DB.keyed SET n = 9")
			}
			p = process.Start(t, s.text())
			p.AwaitReady()
			s.awaitRow(t, p, "users", row("7"))
			s.awaitRow(t, p, "keyed", `{"phone":"********","n":8}`)
			if kind == "mariadb" {
				s.awaitOutput(t, p, `"mobile":"********","n":9`)
				p.Stop()
				return
			}
			if line := s.awaitRow(t, p, "keyed", `{"phone":"********","n":9}`); strings.Contains(line, `"pk.`) {
				t.Errorf("the message has a key: %s", line)
			}
			p.Stop()
			s.expect(t, 0, "check", "keyed: no key, because a rule hides it")
		})
	}
}

// The account cannot see the input, but sees its name in the expression.
func TestGeneratedColumnWithColumnGrants(t *testing.T) {
	t.Parallel()
	for _, kind := range testenv.ByTier([]string{"mysql57"}, []string{"mysql57", "mysql", "mariadb"}) {
		t.Run(kind, func(t *testing.T) {
			t.Parallel()
			s := newRuledSink(t, kind)
			s.user, s.password = "g"+s.database[max(0, len(s.database)-15):], "columns"
			s.tables, s.start = s.database+".users", "snapshot"
			s.exec("ALTER TABLE $DB.users DROP phone, DROP email, ADD same TEXT AS (CONCAT(\"it's \", password)) STORED",
				"CREATE USER "+s.user+" IDENTIFIED BY 'columns'", "GRANT REPLICATION SLAVE, REPLICATION CLIENT ON *.* TO "+s.user,
				"GRANT SELECT (id, n, same) ON $DB.users TO "+s.user)
			defer s.exec("DROP USER " + s.user)
			s.capture("exclude: [password]")
			s.set("codec: maxwell")
			p := process.Start(t, s.text())
			s.awaitOutput(t, p, `"data":{"id":3,"n":3}`)
			s.exec("UPDATE $DB.users SET n = 4 WHERE id = 1")
			s.awaitOutput(t, p, `"data":{"id":1,"n":4}`)
			p.Stop()
		})
	}
}

func TestRecipeOmitsGeneratedColumns(t *testing.T) {
	t.Parallel()
	s := newRuledSink(t, "mysql")
	s.exec("DROP TABLE $DB.users_2", "ALTER TABLE $DB.users ADD of_phone TEXT AS (phone), ADD of_password TEXT AS (password), ADD of_n INT AS (n)")
	s.capture("exclude: [password]")
	s.set("codec: debezium", "mirror: true", "debezium: {portable_schemas: true, bigint.unsigned.handling.mode: precise}", "partitioning: [{hash: collation_if_text}]",
		"columns: [{table: $DB.users, mask: [phone]}]", "kafka: {brokers: ['"+process.FreeAddress(t)+"']}")
	if out := s.expect(t, 0, "recipe mysql --sync", "of_n"); strings.Contains(out, "of_p") {
		t.Errorf("the copy has a removed column:\n%s", out)
	}
}
