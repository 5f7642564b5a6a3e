//go:build integration

package verify

import (
	"fmt"
	"strings"
	"testing"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/test/testenv"
)

// I12: the number of connections that check prints is enough, and so is that of a destination without mirrors.
func TestMirrorsShareLimitedConnections(t *testing.T) {
	t.Parallel()
	for limit, verdict := range map[int]string{12: "this pipeline needs 12", 6: "WITH MAX_USER_CONNECTIONS 12;"} {
		t.Run(fmt.Sprint(limit), func(t *testing.T) {
			if limit == 12 {
				testenv.FullOnly(t)
			}
			t.Parallel()
			m := newCountedMirror(t, testenv.MySQL(t, "mysql"), smallChildren(4)...)
			m.exec("CREATE TABLE keyless (id INT, v INT)", "INSERT INTO keyless VALUES (1, 1), (2, 2)")
			m.exec(fmt.Sprintf("ALTER USER %s WITH MAX_USER_CONNECTIONS %d", m.useAccount("`$DB`.*"), limit))
			mirrors := []string{"a", "b", "c"}
			sinks := []string{m.flatSink("plain", "", "tables: [$DB.keyless], "+changeLog)}
			for _, name := range mirrors {
				sinks = append(sinks, m.flatSink(name, "partitions: 1", `tables: [$DB.parent, "$DB.t*"], `+quickMirror))
			}
			m.configure("snapshot", sinks...)
			if out := m.command(0, "", "check").stdout; !strings.Contains(out, verdict) {
				t.Errorf("check does not say %q:\n%s", verdict, out)
			}
			m.start("snapshot", sinks...)
			m.reset()
			for id := 10; id > 2; id-- {
				m.exec(fmt.Sprint("DELETE FROM parent WHERE id = ", id))
				switch id {
				case 8, 4:
					m.exec(fmt.Sprintf("ALTER TABLE t000 ADD c%d INT DEFAULT 7", id))
				case 6:
					m.control("snapshot start --sinks plain --tables $DB.keyless")
				}
				m.awaitPolls(1)
			}
			m.catchUp(len(sinks))
			for _, name := range mirrors {
				for _, table := range []string{"t000", "t001", "t002", "t003"} {
					m.reach(name, table, admin.TableEqual, "") // repairs wait for the snapshot
					if ids := m.liveValues(name+"."+table, "id"); ids != "1 2" {
						t.Errorf("%s.%s has the rows %s", name, table, ids)
					}
				}
			}
			m.limit("logins per statement", m.source.Traffic().Connections, m.statements(), 0.08)
			for line := range strings.Lines(m.child.Log()) {
				mayWait := limit == 6 && strings.Contains(line, "a table without a key needs") // while the stream uses all its four
				if strings.Contains(line, "max_user_connections") && !mayWait {
					t.Errorf("a login was refused: %s", line)
				}
			}
		})
	}
}
