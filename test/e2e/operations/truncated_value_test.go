//go:build integration

package operations

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/test/process"
	"github.com/binlogmq/binlogmq/test/testenv"
)

func TestTruncatedValueIsReadAgain(t *testing.T) {
	testenv.FullOnly(t)
	t.Parallel()
	const length = 1_500_000
	db := testenv.NewMySQL(t, "mysql")
	setups := map[*setup]*process.Child{}
	for _, c := range [][2]string{
		{"id INT PRIMARY KEY, v JSON", "VALUES (1, JSON_OBJECT('a', REPEAT('x', %d)))"},
		{"id INT, v JSON", "VALUES (1, JSON_OBJECT('a', REPEAT('x', %d)))"},
		{"id INT PRIMARY KEY, v LONGTEXT AS (REPEAT('x', id)) VIRTUAL", "(id) VALUES (%d)"},
	} {
		s, name := newSetup(t, db), db.Database()
		s.name, s.start, s.tables = name, "snapshot", name+".*"
		db.Exec("CREATE TABLE " + name + ".t (" + c[0] + ")")
		db.Exec("INSERT INTO " + name + ".t " + fmt.Sprintf(c[1], length))
		setups[s] = nil
	}
	db.Exec("SET GLOBAL max_allowed_packet = 1048576")
	for s := range setups {
		setups[s] = process.Start(t, s.text())
		setups[s].Await("an error that names the setting", patience, func(r *admin.Report) bool {
			snapshot := r.Destinations[0].Snapshot
			return snapshot != nil && strings.Contains(snapshot.Error, "raise max_allowed_packet")
		})
	}
	db.Exec("SET GLOBAL max_allowed_packet = 4194304")
	for s, p := range setups {
		p.Await("the whole value, and only that", 2*patience, func(*admin.Report) bool {
			data, _ := os.ReadFile(s.lines)
			return strings.Count(string(data), "\n") == 1 && strings.Contains(string(data), strings.Repeat("x", length))
		})
	}
}
