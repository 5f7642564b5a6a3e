//go:build integration

package connector

import (
	"cmp"
	"math/rand/v2"
	"regexp"
	"slices"
	"testing"

	"github.com/binlogmq/binlogmq/connector/ddl"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
	"github.com/binlogmq/binlogmq/test/testenv"
)

// randomKeyStatement returns DDL for table t that affects its indexes. The
// server rejects many of the statements.
func randomKeyStatement(rnd *rand.Rand) string {
	pick := func(choices ...string) string { return choices[rnd.IntN(len(choices))] }
	clause := func() string {
		return pick("ADD UNIQUE (%P)", "ADD UNIQUE (%P)", "ADD UNIQUE %I (%P)", "ADD CONSTRAINT %I UNIQUE (%P, %P)", "ADD KEY (%P)", "ADD KEY %I (%P)",
			"DROP KEY %I", "DROP KEY %I", "DROP KEY %C", "DROP CONSTRAINT %I", "RENAME KEY %I TO %I", "MODIFY %C %T", "MODIFY %C %T", "CHANGE %C %C %T",
			"RENAME COLUMN %C TO %C", "ADD %C %T FIRST", "ADD %C %T", "DROP %C", "ADD PRIMARY KEY (%C)", "DROP PRIMARY KEY", "DROP PRIMARY KEY",
			"ADD UNIQUE IF NOT EXISTS %I (%P)", "ADD UNIQUE ((pad + 1))", "ADD %C INT AS (pad) VIRTUAL NOT NULL UNIQUE")
	}
	text := pick("ALTER TABLE t "+clause(), "ALTER TABLE t "+clause(), "ALTER TABLE t "+clause()+", "+clause(),
		pick("CREATE UNIQUE INDEX %I ON t (%P)", "CREATE OR REPLACE INDEX %I ON t (%P)", "DROP INDEX %I ON t"))
	return regexp.MustCompile(`%.`).ReplaceAllStringFunc(text, func(field string) string {
		column := pick("a", "b", "c", "d", "type")
		switch field {
		case "%I":
			return pick(column, column+"_2", "k", "l")
		case "%P":
			return column + pick("", "", "", "(4)", " DESC")
		case "%T":
			return pick("INT", "VARCHAR(4)", "VARCHAR(8)") + pick("", " NOT NULL") + pick("", "", "", " UNIQUE")
		}
		return column
	})
}

// After random DDL, three sources must agree on the promoted key: the followed
// definition, information_schema and, where available, a binlog with FULL
// metadata. Undoing a statement must restore the columns and invent no key.
func TestPromotedKeyMatchesServer(t *testing.T) {
	for _, kind := range testenv.ByTier([]string{"mysql"}, testenv.Kinds) {
		t.Run(kind, func(t *testing.T) {
			s := testenv.MySQL(t, kind)
			u := newRowSuite(t, s, func(*Options) {})
			sql := s.Connect(u.db)
			exec := executor(t, sql)
			exec("SET sql_mode=''")
			name, from := tablename.Name{Schema: u.db, Table: "t"}, start(t, u.c)
			describe := func() *ddl.Table {
				all, err := u.cat.Read(u.s, func(string) bool { return true }, &name)
				if err != nil {
					t.Fatal(err)
				}
				return all[name]
			}
			var promoted [][]int
			var scripts []string
			for seed := range testenv.ByTier(2, 30) {
				rnd := rand.New(rand.NewPCG(uint64(seed), 1))
				script := "CREATE TABLE t (pad INT, a VARCHAR(8) NOT NULL, b INT NOT NULL, c VARCHAR(8))"
				exec("DROP TABLE IF EXISTS t", script)
				before := describe()
				model := before
				for range 35 {
					st := &ddl.Statement{Text: randomKeyStatement(rnd), Schema: u.db}
					if _, err := sql.Execute(st.Text); err != nil {
						continue
					}
					script += "; " + st.Text
					after := describe()
					want, _ := after.PromotedKey()
					if model = ddl.Apply(st, u.sv.Dialect(), followed{m: map[tablename.Name]*ddl.Table{name: model}})[0].Table; model == nil || model.Keys == nil {
						model = after
					}
					if _, undo := ddl.Reverse(st, u.sv.Dialect(), name); undo != nil {
						checkUndone(t, script, undo(after), before)
					}
					before = after
					if slices.ContainsFunc(after.Columns, func(c ddl.Column) bool { return c.Key > 0 }) {
						continue
					}
					if got, known := model.PromotedKey(); !known {
						model = after
					} else if !slices.Equal(got, want) {
						t.Errorf("%s\nfollowed key %v of %+v, the server has %v of %+v", script, got, model.Keys, want, after.Keys)
						break
					}
					exec("INSERT INTO t (pad) VALUES (1)", "DELETE FROM t")
					promoted, scripts = append(promoted, want), append(scripts, script)
				}
			}
			if !s.RowMetadata() {
				return
			}
			exec("CREATE TABLE " + u.db + ".done (x INT)")
			events := slices.DeleteFunc(readUntil(t, u.c, from, marker(u.db+".done")), func(e *event.Event) bool { return e.Kind != event.Rows || e.Op != event.Insert })
			if len(events) != len(promoted) {
				t.Fatalf("read %d inserts, want %d", len(events), len(promoted))
			}
			for i, want := range promoted {
				if got := events[i].Table.Key; !slices.Equal(got, want) {
					t.Fatalf("%s\nthe binlog has key %v, information_schema %v", scripts[i], got, want)
				}
			}
		})
	}
}

func checkUndone(t *testing.T, script string, got, want *ddl.Table) {
	t.Helper()
	if got == nil {
		return // refusing is safe
	}
	visible := func(d *ddl.Table) []ddl.Column {
		return slices.DeleteFunc(slices.Clone(d.Columns), func(c ddl.Column) bool { return c.Hidden != "" })
	}
	if !slices.EqualFunc(visible(got), visible(want), func(a, b ddl.Column) bool {
		return a.Name == b.Name && a.SQLType == b.SQLType && a.Key == b.Key && (a.AsLogged || a.Nullable == b.Nullable)
	}) {
		t.Errorf("%s\nundone to %s\nwant %s", script, shown(got), shown(want))
	}
	for _, k := range cmp.Or(got.Keys, &ddl.Keys{}).Unique {
		if !slices.ContainsFunc(want.Keys.Unique, func(w ddl.UniqueKey) bool { return slices.Equal(w.Parts, k.Parts) }) {
			t.Errorf("%s\nundoing invented the key %+v", script, k)
		}
	}
}

func TestSnapshotByUniqueKeyUnderWrites(t *testing.T) {
	s := testenv.MySQL(t, "mysql")
	readLivingTable(t, s, livingTable{total: 250, unique: true}, func(db string) {
		s.Exec("ALTER TABLE " + db + ".t ADD x INT DEFAULT 7")
	})
}
