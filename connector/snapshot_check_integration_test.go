//go:build integration

package connector

import (
	"fmt"
	"strings"
	"testing"

	"github.com/binlogmq/binlogmq/internal/lib/tablefilter"
	"github.com/binlogmq/binlogmq/test/testenv"
)

// TestCheckSnapshots: check reports missing privileges with their GRANT, and tables that are hard to
// read with a fix.
func TestCheckSnapshots(t *testing.T) {
	for _, kind := range kinds {
		t.Run(kind, func(t *testing.T) {
			s := testenv.MySQL(t, kind)
			db := s.Database()
			user := account(t, s, db, "REPLICATION SLAVE", "REPLICATION CLIENT")
			if s.MariaDB() {
				s.Exec("GRANT REPLICATION SLAVE ADMIN, BINLOG MONITOR ON *.* TO " + user + "@'127.0.0.1'")
			}
			s.Exec("CREATE TABLE `" + db + "`.`a``b` (id INT PRIMARY KEY)")
			s.Exec("CREATE TABLE `" + db + "`.plain (id INT PRIMARY KEY) ENGINE=MyISAM")
			s.Exec("CREATE TABLE `" + db + "`.nullable (id INT, UNIQUE KEY (id), v VARCHAR(10) NOT NULL, UNIQUE KEY (v(5)))")
			s.Exec("CREATE TABLE `" + db + "`.other (id INT PRIMARY KEY)")
			con := newConnectorWith(t, s, func(o *Options) { o.Config.Source.User, o.Config.Source.Password = user, "x" }, db+".*")
			found := func(patterns ...string) string {
				t.Helper()
				f, err := tablefilter.New(patterns)
				if err != nil {
					t.Fatal(err)
				}
				text := ""
				for _, f := range con.CheckSnapshots(t.Context(), f) {
					text += fmt.Sprintln(f.Severity, f.Summary(), "->", f.Fix)
				}
				return text
			}
			want := func(text string, words ...string) {
				t.Helper()
				for _, w := range words {
					no := strings.HasPrefix(w, "!")
					if strings.Contains(text, strings.TrimPrefix(w, "!")) == no {
						t.Errorf("%q in\n%s", w, text)
					}
				}
			}
			account := "'" + user + "'@'127.0.0.1'"
			want(found(), "warning no table of database "+db+" is visible", "GRANT SELECT ON `"+db+"`.* TO "+account+";", "error [SOURCE_PRIVILEGE_MISSING] user "+user+" may not read all tables", "!info ")
			s.Exec("GRANT INSERT ON `" + db + "`.* TO " + user + "@'127.0.0.1'")
			s.Exec("GRANT SELECT ON `" + db + "`.other TO " + user + "@'127.0.0.1'")
			want(found(), "error [SOURCE_PRIVILEGE_MISSING] user "+user+" may not read 3 of the tables", "GRANT SELECT ON `"+db+"`.`a``b` TO "+account+";", "GRANT SELECT ON `"+db+"`.`plain` TO "+account+";", "!`other`", "!is visible")
			want(found(db+".o*"), "info 1 table can be read", "warning user "+user+" may not read all", "!error")
			want(found("nowhere.*"), "!"+db)
			s.Exec("GRANT SELECT ON `" + db + "`.* TO " + user + "@'127.0.0.1'")
			want(found(), "info 4 tables can be read", "!may not read all", "warning 1 tables are not transactional", db+".plain", "!error", "tables without a key")
			want(found(db+".a*"), "info 1 table can be read", "!tables without a key")
			want(found(db+".nullable"), "tables without a key")

			// What the account may by a role, it may.
			s.Exec("REVOKE SELECT ON `" + db + "`.* FROM " + user + "@'127.0.0.1'")
			want(found(), "may not read all tables")
			role := "r" + user
			s.Exec("CREATE ROLE " + role)
			t.Cleanup(func() { s.Exec("DROP ROLE " + role) })
			s.Exec("GRANT SELECT ON `" + strings.ReplaceAll(db, "_", "\\_") + "`.* TO " + role)
			s.Exec("GRANT " + role + " TO " + user + "@'127.0.0.1'")
			if s.MariaDB() {
				s.Exec("SET DEFAULT ROLE " + role + " FOR " + user + "@'127.0.0.1'")
			} else {
				s.Exec("SET DEFAULT ROLE " + role + " TO " + user + "@'127.0.0.1'")
			}
			want(found(), "info 4 tables can be read", "!may not read all", "!error")
		})
	}
}
