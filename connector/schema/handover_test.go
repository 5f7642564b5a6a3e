package schema

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/binlogmq/binlogmq/connector/binlog"
	"github.com/binlogmq/binlogmq/connector/ddl"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

// transaction is a statement, or else a row of shop.t.
type transaction struct {
	sql    string
	writer uint32
	time   uint32
	gtid   event.GTID
}

// node is a simulated server. Its offsets differ from those of other nodes.
type node struct {
	t      *testing.T
	id     uint32
	gtids  bool
	tables catalog
	log    []transaction
	here   event.Position
}

type catalog map[tablename.Name]*ddl.Table

func (c catalog) Lookup(n tablename.Name) (ddl.State, *ddl.Table) {
	if c[n] == nil {
		return ddl.Absent, nil
	}
	return ddl.Known, c[n]
}

func (c catalog) Names(string) []tablename.Name { return slices.Collect(maps.Keys(c)) }

// eachPair runs a test on two servers that have the same table.
func eachPair(t *testing.T, test func(t *testing.T, a, b *node, k *box)) {
	for name, gtids := range map[string]bool{"GTIDs": true, "files": false} {
		t.Run(name, func(t *testing.T) {
			a, b := &node{t: t, id: 1, gtids: gtids, tables: catalog{}}, &node{t: t, id: 2, gtids: gtids, tables: catalog{}}
			a.write(b, "CREATE DATABASE shop CHARSET latin1", "CREATE TABLE t (e ENUM('idle','busy'), n INT)")
			k := &box{}
			a.read(k, len(a.log))
			test(t, a, b, k)
		})
	}
}

// unlogged runs a statement with sql_log_bin=0.
func (s *node) unlogged(sql string) {
	for _, c := range ddl.Apply(&ddl.Statement{Text: sql, Schema: "shop"}, srv, s.tables) {
		if s.tables[c.Name] = c.Table; c.Table == nil {
			delete(s.tables, c.Name)
		}
	}
}

// write logs transactions and replicates them. replica may be nil.
func (s *node) write(replica *node, statements ...string) {
	for _, sql := range statements {
		x := transaction{sql: sql, writer: s.id, time: uint32(len(s.log))}
		if s.gtids {
			x.gtid = event.GTID{SID: [16]byte{byte(s.id)}, Seq: uint64(len(s.log) + 1)}
		}
		for _, to := range []*node{s, replica} {
			if to != nil {
				to.log = append(to.log, x)
				to.unlogged(sql)
			}
		}
	}
}

// after returns the position after n transactions.
func (s *node) after(n int) event.Position {
	p := event.Position{File: "binlog.000001", Offset: uint64(n)*100 + uint64(s.id)*1000, ServerUUID: fmt.Sprint("s", s.id)}
	for _, x := range s.log[:n] {
		p.GTIDs.Add(x.gtid)
	}
	return p
}

func (s *node) statement(i int) *binlog.Statement {
	end := s.after(i + 1)
	st := said(end.Offset, s.log[i].sql)
	st.ServerUUID, st.GTID, st.Time = end.ServerUUID, s.log[i].gtid, s.log[i].time
	return st
}

func (s *node) Here() (event.Position, error) { return s.here, nil }

func (s *node) Describe(n tablename.Name) (*ddl.Table, event.Position, error) {
	if s.tables[n] == nil {
		return nil, s.after(len(s.log)), ErrNoTable
	}
	return s.tables[n], s.after(len(s.log)), nil
}

func (s *node) Scan(from, to event.Position, visit func(*binlog.Statement)) error {
	here := s.here
	_, err := s.scan(from, to, func(st *binlog.Statement) error { visit(st); return nil }, nil)
	s.here = here
	return err
}

func (s *node) scan(from, to event.Position, visit func(*binlog.Statement) error, rows func(uint32, *event.Position)) (event.Position, error) {
	s.here = from
	for i, x := range s.log {
		end := s.after(i + 1)
		if from.Reached(&end) || !to.Reached(&end) {
			continue
		}
		if x.sql != "" {
			if err := visit(s.statement(i)); err != nil {
				return s.here, err
			}
		} else if rows != nil {
			rows(x.writer, &s.here)
		}
		s.here = end
	}
	return s.here, nil
}

func (s *node) open(h *History, from int) *Builder {
	s.t.Helper()
	start, end := s.after(from), s.after(len(s.log))
	current := func(func(string) bool) (map[tablename.Name]*ddl.Table, event.Position, error) {
		return maps.Clone(s.tables), end, nil
	}
	v, err := h.Open(start, ViewOptions{Source: s, Server: srv, Nameless: true, Supplier: Supplier{UUID: end.ServerUUID, Host: "host", ID: s.id}}, Opening{
		Gap: func(from event.Position, visit func(*binlog.Statement) error) error {
			_, err := s.scan(from, start, visit, nil)
			return err
		},
		Here:    func() event.Position { return s.here },
		Holds:   func(p event.Position) (bool, error) { return end.Reached(&p), nil },
		Begin:   func() (map[tablename.Name]*ddl.Table, event.Position, error) { return current(nil) },
		Current: current, Scan: s.scan,
	})
	if err != nil {
		s.t.Fatal(err)
	}
	return New(Options{Version: "5.7.20", Charsets: charsets, View: v})
}

// read starts a process after from transactions. It returns, for each row, the
// first ENUM value and the second column, or the code of a stop.
func (s *node) read(k *box, from int) string {
	s.t.Helper()
	h := reload(s.t, k)
	b := s.open(h, from)
	var rows []string
	for i := from; i < len(s.log); i++ {
		if s.here = s.after(i); s.log[i].sql != "" {
			if err := b.Changed(s.statement(i)); err != nil {
				s.t.Fatal(err)
			}
			continue
		}
		table, err := b.Table(tableMap(s.t, "\xfe\x03", "\xf7\x01", "\x03"))
		if err != nil {
			rows = append(rows, string(errcode.Of(err)))
			continue
		}
		rows = append(rows, table.Columns[0].Members[0]+"/"+table.Columns[1].Name)
	}
	if err := h.Save(s.t.Context(), s.after(len(s.log))); err != nil {
		s.t.Fatal(err)
	}
	return strings.Join(rows, " ")
}

// expect reads twice, the second time with what the first run saved.
func (s *node) expect(k *box, from int, want string) {
	s.t.Helper()
	for _, pass := range []string{"first read", "replay"} {
		if got := s.read(k, from); got != want {
			s.t.Errorf("server %d from %d, %s: got %q, want %q", s.id, from, pass, got, want)
		}
	}
}

const (
	row     = ""
	reorder = "ALTER TABLE t MODIFY e ENUM('broken','idle','busy')"
)

// I15: each row is decoded with the definition of the server that wrote it.
func TestRollingSchemaChange(t *testing.T) {
	eachPair(t, func(t *testing.T, a, b *node, k *box) {
		a.write(b, row)
		a.expect(k, 2, "idle/n")
		a.write(b, row)
		b.unlogged(reorder)
		b.write(a, row, "ALTER TABLE t RENAME COLUMN n TO m", row)
		b.expect(k, 3, "idle/n broken/n broken/m")
		b.expect(k, 2, "idle/n idle/n broken/n broken/m") // a catch-up reader
		b.expect(k, 6, "broken/m")

		a.write(b, row) // the switch back, without the change
		a.expect(k, 7, "idle/m")
	})
}

// I16, I17: a rename that no binlog shows is followed by column rules, and is drift.
func TestUnloggedRenameOnANewServer(t *testing.T) {
	eachPair(t, func(t *testing.T, a, b *node, k *box) {
		name := tablename.Name{Schema: "shop", Table: "t"}
		a.write(b, row, row)
		a.read(k, 2)
		b.unlogged("ALTER TABLE t RENAME COLUMN n TO m")
		b.write(nil, row)
		b.read(k, 3)
		for from := 2; from <= len(b.log); from++ {
			v := b.open(reload(t, k), from).opt.View
			if aliases := v.Lineage(name).Aliases("m"); !slices.Contains(aliases, event.Alias{Schema: "shop", Table: "t", Column: "n"}) {
				t.Errorf("from %d: the aliases are %v", from, aliases)
			}
			if differs := slices.Contains(v.Differing(), name); differs != (from < len(b.log)) {
				t.Errorf("from %d: differs is %v", from, differs)
			}
		}
	})
}

// I16: the step of such a rename must not hide the later names from a reader before it.
func TestUnloggedRenameKeepsEarlierSteps(t *testing.T) {
	a := &node{t: t, id: 1, gtids: true, tables: catalog{}}
	b := &node{t: t, id: 2, gtids: true, tables: catalog{}}
	c := &node{t: t, id: 3, gtids: true}
	k := &box{}
	a.write(b, "CREATE DATABASE shop CHARSET latin1", "CREATE TABLE t (e ENUM('idle','busy'), n INT)")
	a.read(k, 2)
	a.write(b, "RENAME TABLE t TO u")
	a.read(k, 2)
	b.unlogged("ALTER TABLE u RENAME COLUMN n TO m")
	b.read(k, 3)
	c.tables, c.log = b.tables, b.log
	aliases := c.open(reload(t, k), 2).opt.View.Lineage(tablename.Name{Schema: "shop", Table: "t"}).Aliases("n")
	if !slices.Contains(aliases, event.Alias{Schema: "shop", Table: "u", Column: "m"}) {
		t.Errorf("the aliases are %v", aliases)
	}
}

func TestEqualDefinitionsAddNothing(t *testing.T) {
	eachPair(t, func(t *testing.T, a, b *node, k *box) {
		b.write(nil, row)
		b.expect(k, 2, "idle/n")
		if h := reload(t, k); len(h.defs.lists) > 0 || h.servers.supplier.ID != b.id {
			t.Errorf("versions %v from %v", h.defs.lists, h.servers.supplier)
		}
	})
}

// The new server cannot show these definitions any more.
func TestSavedDefinitionsSurviveAServerChange(t *testing.T) {
	for name, start := range map[string]int{"before the statements": 2, "between them": 4, "after them": 7} {
		t.Run(name, func(t *testing.T) {
			eachPair(t, func(t *testing.T, a, b *node, k *box) {
				a.write(b, row, reorder, row, "ALTER TABLE t MODIFY e ENUM('z')", row)
				a.read(k, 2)
				b.write(nil, row, "DROP TABLE t")
				b.read(k, start)
				b.expect(k, 2, "idle/n broken/n z/n z/n")
			})
		})
	}
}

func TestMigrationThatRunsAgainAfterAFailover(t *testing.T) {
	eachPair(t, func(t *testing.T, a, b *node, k *box) {
		a.write(b, reorder)
		a.read(k, 2)
		b.write(nil, row, reorder)
		b.expect(k, 3, "broken/n")
	})
}

func TestStatementLostInAFailover(t *testing.T) {
	eachPair(t, func(t *testing.T, a, b *node, k *box) {
		a.write(nil, reorder)
		a.read(k, 2)
		b.write(nil, row)
		b.expect(k, 2, "idle/n")
	})
}

func TestDifferenceBeforeIrreversibleStatement(t *testing.T) {
	eachPair(t, func(t *testing.T, a, b *node, k *box) {
		b.unlogged(reorder)
		b.write(nil, row, "ALTER TABLE t MODIFY n BIGINT")
		b.expect(k, 2, "broken/n")
	})
	eachPair(t, func(t *testing.T, a, b *node, k *box) {
		b.unlogged(reorder)
		b.write(nil, row, "ALTER TABLE t DROP n")
		b.expect(k, 2, string(errcode.SchemaAlteredLater))
	})
}

func TestTableThatTheNewServerHides(t *testing.T) {
	eachPair(t, func(t *testing.T, a, b *node, k *box) {
		b.unlogged("DROP TABLE t")
		b.write(nil, row)
		b.expect(k, 2, string(errcode.SchemaTableNotFound))
	})
}

// A replica logs replicated rows with its own columns.
func TestReplicatedRowWithTheNewColumns(t *testing.T) {
	eachPair(t, func(t *testing.T, a, b *node, k *box) {
		b.unlogged("ALTER TABLE t ADD x INT")
		a.write(b, row)
		builder := b.open(reload(t, k), 2)
		b.here = b.after(2)
		if table, err := builder.Table(tableMap(t, "\xfe\x03\x03", "\xf7\x01", "\x07")); err != nil || table.Columns[2].Name != "x" {
			t.Errorf("got %v, %v", table, err)
		}
	})
}

func TestReaderOnTheFormerServerReconnects(t *testing.T) {
	eachPair(t, func(t *testing.T, a, b *node, k *box) {
		h := reload(t, k)
		former := a.open(h, 2)
		b.unlogged(reorder)
		b.open(h, 2)
		if _, err := former.Outdated(); err != errRewritten {
			t.Errorf("got %v", err)
		}
	})
}

func TestDifference(t *testing.T) {
	const base = "CREATE TABLE t (a INT NOT NULL, b INT, s VARCHAR(4) CHARSET utf8, e SET('😀','x') CHARSET utf8mb4) CHARSET latin1"
	for alter, want := range map[string]string{
		"MODIFY b INT(3), ADD INDEX (b)":        "",
		"MODIFY s VARCHAR(4) CHARSET utf8mb3":   "",
		"MODIFY e SET('?','x') CHARSET utf8mb4": "",
		"MODIFY e SET('x','😀') CHARSET utf8mb4": "ENUM or SET values of column 4 (e)",
		"RENAME COLUMN b TO c":                  "name of column 2 (c)",
		"MODIFY b INT FIRST":                    "name of column 1 (b)",
		"MODIFY b INT UNSIGNED":                 "signedness of column 2 (b)",
		"MODIFY s VARCHAR(12) CHARSET cp1251":   "character set of column 3 (s)",
		"MODIFY s VARCHAR(5) CHARSET utf8":      "length of column 3 (s)",
		"ADD PRIMARY KEY (a)":                   "primary key part of column 1 (a)",
		"ADD UNIQUE (a)":                        "unique key",
		"ADD z INT":                             "number of columns",
		"DEFAULT CHARSET utf8mb4":               "default character set",
	} {
		s := &node{tables: catalog{}}
		s.unlogged(base)
		before := s.tables[shopT]
		s.unlogged("ALTER TABLE t " + alter)
		if got := difference(before, s.tables[shopT]); got != want {
			t.Errorf("%s: got %q, want %q", alter, got, want)
		}
	}
}

func TestEarlierFormatsOpenWhole(t *testing.T) {
	const (
		at      = `{"file":"binlog.000001","offset":1200,"gtids":"","server_uuid":"s1"}`
		def     = `{"columns":[{"name":"e","type":"enum","members":["%s"],"nullable":true},{"name":"n","type":"int","nullable":true}]}`
		version = `{"schema":"shop","table":"t","server":"s1","file":"binlog.000001","start":1390,"end":1400,"state":1,`
	)
	for _, tables := range []string{
		`"format":1,"tables":[{"schema":"shop","table":"t","definition":` + def + `}],"versions":[` + version + `"definition":` + def + `}]`,
		`"format":2,"tables":[{"schema":"shop","table":"t","ref":1}],"versions":[` + version + `"ref":2}],"definitions":[` + def + `,` + def + `]`,
	} {
		k := &box{data: fmt.Appendf(nil, `{"tables_at":%s,"read":%s,`+tables+`}`, at, at, "old", "new")}
		a := &node{t: t, id: 1, tables: catalog{}}
		a.write(nil, row, row, row, "ALTER TABLE t FROBNICATE", row)
		a.expect(k, 2, "old/n new/n")
		if h := reload(t, k); h.servers.supplier.ID != a.id || !strings.HasPrefix(string(k.data), `{"format":3,`) {
			t.Errorf("saved as %s", k.data)
		}
	}
}
