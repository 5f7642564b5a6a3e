//go:build integration

package connector

import (
	"errors"
	"fmt"
	"slices"
	"testing"

	"github.com/binlogmq/binlogmq/test/testenv"
	"github.com/binlogmq/binlogmq/test/testenv/link"
)

// I3: these servers omit a table from information_schema when the wait for its lock times out,
// and do not wait at all for a session that has a user lock.
func TestListingOutwaitsALockedTable(t *testing.T) {
	for _, kind := range testenv.ByTier([]string{"mysql57"}, []string{"mysql57", "mariadb"}) {
		t.Run(kind, func(t *testing.T) {
			t.Parallel()
			s := testenv.MySQL(t, kind)
			db := s.Database()
			holder, renamer := s.Connect(db), s.Connect(db)
			executor(t, holder)("CREATE TABLE a (i INT)", "CREATE TABLE locked (i INT)", "CREATE TABLE z (i INT)", "BEGIN", "SELECT * FROM z")
			renamed := make(chan error, 1)
			go func() {
				_, err := renamer.Execute("RENAME TABLE locked TO tmp, tmp TO locked, z TO tmp, tmp TO z")
				renamed <- err
			}()
			s.AwaitRow(fmt.Sprintf("SELECT 1 FROM information_schema.PROCESSLIST WHERE ID=%d AND STATE LIKE 'Waiting for table%%'", renamer.GetConnectionID()))

			network := link.Start(t, s.Addr)
			session, err := newConnector(t, s, "latest").dialer.Dial(t.Context(), network.Addr)
			if err != nil {
				t.Fatal(err)
			}
			defer session.Close()
			if err := session.Attend(t.Context()); err != nil {
				t.Fatal(err)
			}
			var tables []string
			listed := make(chan error, 1)
			go func() {
				listed <- session.Each(t.Context(), "SELECT TABLE_NAME FROM information_schema.COLUMNS WHERE TABLE_SCHEMA='"+db+"'", func(table string) bool {
					tables = append(tables, table)
					return true
				})
			}()
			wait(t, func() bool { return len(listed) > 0 || network.Traffic().Count("information_schema.COLUMNS") > 1 })
			executor(t, holder)("COMMIT")
			if err := errors.Join(<-renamed, <-listed); err != nil {
				t.Fatal(err)
			}
			slices.Sort(tables)
			if !slices.Equal(tables, []string{"a", "locked", "z"}) {
				t.Errorf("the tables are %v", tables)
			}
		})
	}
}
