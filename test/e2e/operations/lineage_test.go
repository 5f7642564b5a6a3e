//go:build integration

package operations

import (
	"fmt"
	"math/rand/v2"
	"os"
	"strings"
	"testing"

	"github.com/binlogmq/binlogmq/internal/testenv"
	"github.com/binlogmq/binlogmq/test/process"
)

// migrator renames and copies tables that hold marker values.
type migrator struct {
	ruledSink
	rand   *rand.Rand
	tables []markedTable
	serial int
	rows   int // that were inserted one by one
}

// markedTable has the columns of users, with other names for two of them.
type markedTable struct{ name, password, phone string }

func (m *migrator) name(prefix string) string {
	m.serial++
	return fmt.Sprint(prefix, m.serial)
}

// renameColumn returns an ALTER clause for a protected column.
func (m *migrator) renameColumn(t *markedTable) string {
	column, to := &t.password, m.name("c")
	if m.rand.IntN(2) == 0 {
		column = &t.phone
	}
	clause := fmt.Sprintf("CHANGE %s %s VARCHAR(40)", *column, to)
	*column = to
	return clause
}

// step changes one table, and inserts a row into it.
func (m *migrator) step(percona bool) {
	t := &m.tables[m.rand.IntN(len(m.tables))]
	table, other := "$DB."+t.name, m.name("t")
	switch kind := m.rand.IntN(4); {
	case percona:
		m.db.Percona("pt-online-schema-change", "D="+m.database+",t="+t.name, "--alter="+m.renameColumn(t), "--no-check-alter", "--execute")
	case kind == 0:
		m.exec("ALTER TABLE " + table + " " + m.renameColumn(t))
	case kind == 1:
		m.exec("RENAME TABLE " + table + " TO $DB." + other)
		t.name = other
	case kind == 2:
		m.exec("CREATE TABLE $DB."+other+" LIKE "+table, "INSERT INTO $DB."+other+" SELECT * FROM "+table)
		m.tables = append(m.tables, markedTable{other, t.password, t.phone})
	default:
		m.exec("CREATE TABLE $DB."+other+" LIKE "+table, "ALTER TABLE $DB."+other+" "+m.renameColumn(t), "INSERT INTO $DB."+other+" SELECT * FROM "+table,
			"RENAME TABLE "+table+" TO $DB."+other+"_old, $DB."+other+" TO "+table, "DROP TABLE $DB."+other+"_old")
	}
	m.rows++
	m.insert(t.name, 1000+m.rows)
}

// I16: no marker is published, whatever happens to the tables and the process.
func TestRulesFollowMigrations(t *testing.T) {
	t.Parallel()
	for seed, kind := range testenv.ByTier([]string{"mysql"}, []string{"mysql", "mysql57", "mariadb", "mysql84"}) {
		t.Run(kind, func(t *testing.T) {
			m := &migrator{ruledSink: newRuledSink(t, kind), rand: rand.New(rand.NewPCG(uint64(seed), 1)), tables: []markedTable{{"users", "password", "phone"}}}
			m.exec("DROP TABLE $DB.users_2")
			m.capture("exclude: [password]")
			m.set("codec: maxwell", "columns: [{table: $DB.users, mask: [phone, email]}]")
			if seed%2 == 1 {
				m.start = "snapshot"
			} else if kind == "mariadb" {
				m.more += "\n    schema: log"
			}
			for round := range testenv.ByTier(2, 6) {
				p := process.Start(t, m.text())
				p.AwaitReady()
				for i := range 4 {
					m.step(testenv.Full() && i == 3)
				}
				if round%3 == 1 {
					p.Kill()
				} else {
					settled(t, m.db, p)
					p.Stop()
					m.expect(t, 0, "schema forget --yes")
					p = process.Start(t, m.text())
					settled(t, m.db, p)
					p.Stop()
				}
				for range 4 { // a backlog
					m.step(false)
				}
			}
			p := process.Start(t, m.text())
			settled(t, m.db, p)
			p.Stop()
			data, err := os.ReadFile(m.lines)
			if err != nil {
				t.Fatal(err)
			}
			for id := 1001; id <= 1000+m.rows; id++ {
				if !strings.Contains(string(data), fmt.Sprintf(`"id":%d`, id)) {
					t.Errorf("row %d was not published", id)
				}
			}
			output := string(data) + p.Log() + m.expect(t, 0, "preview") + m.expect(t, 0, "check", "inherits a rule")
			if strings.Contains(output, secret) {
				t.Errorf("a marker was published:\n%s", output)
			}
		})
	}
}

func TestRuleForANewNameProtectsTheBacklog(t *testing.T) {
	testenv.FullOnly(t)
	t.Parallel()
	s := newRuledSink(t, "mysql")
	s.set("codec: maxwell", "columns: [{table: $DB.users, exclude: [password, phone, email]}]")
	p := process.Start(t, s.text())
	p.AwaitReady()
	p.Stop()
	s.insert("users", 4)
	s.exec("ALTER TABLE $DB.users RENAME TO $DB.people, RENAME COLUMN phone TO mobile", "CREATE TABLE $DB.backup LIKE $DB.people")
	s.insert("backup", 5)
	s.set("codec: maxwell", "columns: [{table: $DB.people, exclude: [password, mobile, email]}]")
	p = process.Start(t, s.text())
	s.awaitOutput(t, p, `"data":{"id":4,"n":4}`, `"data":{"id":5,"n":5}`)
	if r := command(t, patience, "", "snapshot", "start", "--wait", "--tables", s.database+".backup", "-c", p.ConfigFile()); r.code != 0 {
		t.Fatal(r.out, r.errs)
	}
	settled(t, s.db, p)
	p.Stop()
	if data, err := os.ReadFile(s.lines); err != nil || strings.Count(string(data), `"data":{"id":5,"n":5}`) != 2 {
		t.Errorf("%v\n%s", err, data)
	}
}
