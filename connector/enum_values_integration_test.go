//go:build integration

package connector

import (
	"bytes"
	"log/slog"
	"slices"
	"strings"
	"testing"

	"github.com/binlogmq/binlogmq/internal/lib/tablename"
	"github.com/binlogmq/binlogmq/test/testenv"
)

// TestAmbiguousEnumValues: a question mark in an ENUM or SET value is checked with the server where
// possible. Otherwise it is taken literally, which is logged once (I6).
func TestAmbiguousEnumValues(t *testing.T) {
	enum, set := []string{"x", "?", "a?"}, []string{"?1", "2", "3", "4", "5", "6", "7", "8", "?9"}
	for kind, logged := range map[string]string{"mysql56": "e s", "mysql57": "e s", "mysql": "e s", "mysql97": "", "mariadb": "s"} {
		t.Run(kind, func(t *testing.T) {
			s := testenv.MySQL(t, kind)
			db := s.Database()
			s.Exec("CREATE TABLE `" + db + "`.t (id INT PRIMARY KEY, e ENUM('" + strings.Join(enum, "','") + "'), s SET('" + strings.Join(set, "','") + "')) CHARACTER SET utf8mb4")
			var log bytes.Buffer
			c := newConnectorWith(t, s, func(o *Options) { o.Logger = slog.New(slog.NewTextHandler(&log, nil)) }, db+".*")
			session, sv, err := c.servers.Connect(t.Context())
			if err != nil {
				t.Fatal(err)
			}
			defer session.Close()
			sv.Vars["binlog_row_metadata"] = "MINIMAL"
			k := c.defs.Catalog(t.Context(), s.Addr, sv)
			name := sv.Dialect().Fold(tablename.Name{Schema: db, Table: "t"})
			for range 2 {
				all, err := k.Read(session, func(schema string) bool { return schema == db }, nil)
				if err != nil {
					t.Fatal(err)
				}
				table := all[name]
				if table == nil || len(table.Columns) != 3 || !slices.Equal(table.Columns[1].Members, enum) || !slices.Equal(table.Columns[2].Members, set) {
					t.Fatalf("%+v", table)
				}
			}
			for _, column := range []string{"e", "s"} {
				want := 0
				if slices.Contains(strings.Fields(logged), column) {
					want = 1
				}
				if n := strings.Count(log.String(), name.String()+"."+column+" "); n != want {
					t.Errorf("%s is logged %d times, not %d\n%s", column, n, want, &log)
				}
			}
		})
	}
}
