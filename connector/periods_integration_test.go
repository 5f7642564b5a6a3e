//go:build integration

package connector

import (
	"testing"

	"github.com/binlogmq/binlogmq/internal/testenv"
)

func TestDeclaredPeriods(t *testing.T) {
	s := testenv.MySQL(t, "mariadb")
	db := s.Database()
	exec := executor(t, s.Connect(db))
	exec("CREATE TABLE implicit (id INT PRIMARY KEY) WITH SYSTEM VERSIONING")
	wantFindings(t, newConnector(t, s, "latest", db+".*"), "!history rows")
	exec(`CREATE TABLE t (id INT PRIMARY KEY, v INT, valid_from TIMESTAMP(6) AS ROW START, valid_to TIMESTAMP(6) AS ROW END,
		PERIOD FOR SYSTEM_TIME (valid_from, valid_to)) WITH SYSTEM VERSIONING`)
	wantFindings(t, newConnector(t, s, "latest", db+".*"), "in the key: "+db+".t")
}
