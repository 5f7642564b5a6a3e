//go:build integration

package connector

import (
	"errors"
	"testing"

	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
	"github.com/binlogmq/binlogmq/test/testenv"
	"github.com/binlogmq/binlogmq/test/testenv/link"
)

func TestPeriodicQuestionsShareASession(t *testing.T) {
	s := testenv.MySQL(t, "mysql84")
	db := s.Database()
	s.Exec("CREATE TABLE " + db + ".t (id INT PRIMARY KEY)")
	user := account(t, s, db, "REPLICATION SLAVE", "REPLICATION CLIENT", "SELECT")
	network := link.Start(t, s.Addr)
	c := newConnectorWith(t, s, func(o *Options) {
		o.Config.Source.User, o.Config.Source.Password = user, "x"
		o.Config.Source.Address = []string{network.Addr}
	}, db+".*")
	readInBackground(t, c)
	wait(t, func() bool { return c.Status().LagKnown })
	unreadable := func() int {
		_, retentionErr := c.Retention(t.Context(), event.Position{})
		tables, err := c.Unreadable(t.Context(), []tablename.Ref{{Schema: db, Table: "t"}})
		if err := errors.Join(err, retentionErr); err != nil {
			t.Fatal(err)
		}
		return len(tables)
	}
	network.Reset()
	for range 20 {
		unreadable()
	}
	if logins := network.Traffic().Connections; logins > 4 {
		t.Errorf("40 questions took %d logins", logins)
	}
	s.Exec("REVOKE SELECT ON *.* FROM " + user + "@'127.0.0.1'") // an open session keeps a global privilege
	if unreadable() != 1 {
		t.Error("the lost grant went unnoticed")
	}
	network.Disconnect()
	unreadable()
}
