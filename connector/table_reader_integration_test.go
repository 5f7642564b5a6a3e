//go:build integration

package connector

import (
	"bytes"
	"slices"
	"testing"

	"github.com/binlogmq/binlogmq/connector/snapshot"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
	"github.com/binlogmq/binlogmq/test/testenv"
	"github.com/binlogmq/binlogmq/test/testenv/link"
)

func TestTableReaderReplacesADeadConnection(t *testing.T) {
	s := testenv.MySQL(t, "mysql")
	db := s.Database()
	executor(t, s.Connect(db))("CREATE TABLE t (id INT PRIMARY KEY) SELECT 1 id")
	network := link.Start(t, s.Addr)
	reader := minimalConnector(t, s, db, func(o *Options) { o.Config.Source.Address = []string{network.Addr} }).NewTableReader()
	defer reader.Close()
	ctx, name := t.Context(), tablename.Ref{Schema: db, Table: "t"}
	cutAfter := func(_ any, err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
		network.Disconnect()
	}
	tables, err := reader.DescribeAll(ctx, []tablename.Ref{name})
	cutAfter(nil, err)
	cutAfter(nil, reader.WaitVisible(ctx))
	cutAfter(reader.End(ctx))
	cutAfter(reader.Table(ctx, name))
	cutAfter(tables[name].ReadAll(ctx, 10))
	cutAfter(tables[name].ReadAll(ctx, 10))
	cutAfter(reader.Collations(ctx, name))
}

// I6: a row is decoded with the schema that it has.
func TestTableReaderFollowsAlter(t *testing.T) {
	for _, kind := range []string{"mysql", "mariadb"} {
		s := testenv.MySQL(t, kind)
		db := s.Database()
		write := executor(t, s.Connect(db))
		write("CREATE TABLE t (id INT PRIMARY KEY)", "INSERT INTO t VALUES (1), (2), (3), (4), (5), (6)")
		reader := minimalConnector(t, s, db, func(*Options) {}).NewTableReader()
		defer reader.Close()
		var columns []int
		err := reader.Scan(t.Context(), tablename.Ref{Schema: db, Table: "t"}, "", 1, func(e *event.Event) error {
			columns = append(columns, len(e.Table.Columns))
			switch len(columns) {
			case 3:
				write("ALTER TABLE t ADD v INT")
			case 5:
				write("ALTER TABLE t DROP v")
			}
			return nil
		})
		if err != nil || !slices.Equal(columns, []int{1, 1, 1, 2, 2, 1}) {
			t.Errorf("%s: the rows have %v columns: %v", kind, columns, err)
		}
		name := tablename.Ref{Schema: db, Table: "t"}
		write("ALTER TABLE t ADD w INT")
		if table, err := reader.Table(t.Context(), name); err != nil || len(table.Columns) != 2 {
			t.Errorf("%s: the altered table is %+v: %v", kind, table, err)
		}
		write("DROP TABLE t")
		if _, err := reader.Table(t.Context(), name); err == nil {
			t.Errorf("%s: the dropped table has a definition", kind)
		}
	}
}

func TestTableReaderDescribesTablesTogether(t *testing.T) {
	for _, kind := range []string{"mysql", "mariadb"} {
		s := testenv.MySQL(t, kind)
		db := s.Database()
		write := executor(t, s.Connect(db))
		var names []tablename.Ref
		for table, columns := range map[string]string{
			"t": "id VARCHAR(9) COLLATE utf8mb4_bin PRIMARY KEY, j JSON, e ENUM('?', 'y'), at TIMESTAMP DEFAULT '2020-01-01 00:00:00'",
			"T": "id VARCHAR(9), PRIMARY KEY (id(3))",
			"u": "id CHAR(1), n INT DEFAULT 1, v INT AS (n+1), PRIMARY KEY (n, id)",
		} {
			write("CREATE TABLE "+table+" ("+columns+")", "INSERT INTO "+table+" (id) VALUES ('a'), ('B')")
			names = append(names, tablename.Ref{Schema: db, Table: table})
		}
		reader := minimalConnector(t, s, db, func(*Options) {}).NewTableReader()
		defer reader.Close()
		tables, err := reader.DescribeAll(t.Context(), append(names, tablename.Ref{Schema: db, Table: "absent"}))
		if err != nil || len(tables) != len(names) {
			t.Fatalf("%s: %v, %v", kind, tables, err)
		}
		for name, table := range tables {
			err := reader.Scan(t.Context(), name, "", 0, func(want *event.Event) error {
				got, err := table.ReadAll(t.Context(), 3)
				if err == nil && (!bytes.Equal(got.Raw, want.Raw) || snapshot.Layout(got.Table) != snapshot.Layout(want.Table)) {
					t.Errorf("%s: got %q in %+v, want %q in %+v", kind, got.Raw, got.Table, want.Raw, want.Table)
				}
				return err
			})
			if part, _ := table.ReadAll(t.Context(), 1); part != nil || err != nil {
				t.Errorf("%s: a part of %s is %v: %v", kind, name.Table, part, err)
			}
		}
	}
}
