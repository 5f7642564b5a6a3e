//go:build integration

package connector

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
	"testing"

	"github.com/binlogmq/binlogmq/connector/internal/dump"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/test/testenv"
)

// TestLocate: a mark resumes after its transaction if the event is a commit, and otherwise at the
// transaction's start. A mark that does not match its event is an error. The GTID set equals that of a
// start at the same position.
func TestLocate(t *testing.T) {
	t.Parallel()
	for _, kind := range testenv.ByTier([]string{"mariadb"}, gtidKinds) {
		t.Run(kind, func(t *testing.T) {
			s := testenv.NewMySQL(t, kind) // its binlog is short and does not rotate
			db := s.Database()
			c := newConnector(t, s, "latest", db+".*")
			from, err := c.End(t.Context())
			if err != nil {
				t.Fatal(err)
			}
			conn := s.Connect(db)
			for _, q := range []string{
				"CREATE TABLE t (id INT PRIMARY KEY, v INT)", "CREATE TABLE m (id INT) ENGINE=MyISAM",
				"BEGIN", "INSERT INTO t VALUES (1,1),(2,2)", "UPDATE t SET v=3", "COMMIT",
				"INSERT INTO m VALUES (1)", "ALTER TABLE t ADD COLUMN w INT", "INSERT INTO t VALUES (3,3,3)", "DROP TABLE m",
			} {
				if _, err := conn.Execute(q); err != nil {
					t.Fatal(err)
				}
			}
			end, err := c.End(t.Context())
			if err != nil {
				t.Fatal(err)
			}
			positions := foreignPositionsOf(t, c, from, end)
			start, commits := uint64(0), 0
			for _, row := range s.Query(fmt.Sprintf("SHOW BINLOG EVENTS IN '%s' FROM %d", from.File, from.Offset)) {
				at, _ := strconv.ParseUint(row[1], 10, 64)
				next, _ := strconv.ParseUint(row[4], 10, 64)
				if at >= end.Offset {
					break
				}
				m, ok := positions[at]
				if !ok {
					t.Fatalf("no event at %d", at)
				}
				if strings.HasSuffix(strings.ToLower(row[2]), "gtid") {
					start = at
				}
				want := start
				if row[2] == "Xid" || row[2] == "Query" && row[5] == "COMMIT" {
					want = next
					commits++
				}
				got, err := c.Locate(t.Context(), m)
				if err != nil || got.File != m.File || got.Offset != want || got.ServerUUID != from.ServerUUID {
					t.Fatalf("%s at %d (%s): %+v, want %d (%v)", row[2], at, row[5], got, want, err)
				}
				if row[2] == "Xid" || want == at { // as a start there has it
					like := resolved(t, s, db, fmt.Sprintf("%s:%d", m.File, want))
					if !got.GTIDs.Equal(like.GTIDs) {
						t.Errorf("%s at %d: GTIDs %s, want %s", row[2], at, got.GTIDs, like.GTIDs)
					}
				}
				if row[2] != "Xid" {
					continue
				}
				for what, other := range map[string]ForeignPosition{
					"another time":   {File: m.File, Offset: m.Offset, Time: m.Time - 1, ServerID: m.ServerID},
					"another server": {File: m.File, Offset: m.Offset, Time: m.Time, ServerID: m.ServerID + 1},
					"no event's":     {File: m.File, Offset: m.Offset + 1, Time: m.Time, ServerID: m.ServerID},
				} {
					var stop *StopError
					if got, err := c.Locate(t.Context(), other); !errors.As(err, &stop) {
						t.Errorf("%s of %d: %+v, %v", what, at, got, err)
					}
				}
			}
			if commits < 3 {
				t.Errorf("%d commits", commits)
			}
			for what, m := range map[string]ForeignPosition{
				"another file":         {File: "nothing.000001", Offset: 4, Time: 1, ServerID: 1},
				"after the end":        {File: end.File, Offset: end.Offset + 1<<32, Time: 1, ServerID: 1},
				"before the beginning": {File: end.File, Offset: 0, Time: 1, ServerID: 1},
			} {
				var stop *StopError
				if got, err := c.Locate(t.Context(), m); !errors.As(err, &stop) {
					t.Errorf("%s: %+v, %v", what, got, err)
				}
			}
		})
	}
}

// resolved resolves a start at a position.
func resolved(t *testing.T, s *testenv.Server, db, at string) event.Position {
	t.Helper()
	return start(t, newConnector(t, s, at, db+".*")).Position
}

// foreignPositionsOf reads the events between two offsets in one file.
func foreignPositionsOf(t *testing.T, c *Connector, from, to event.Position) map[uint64]ForeignPosition {
	t.Helper()
	s, sv, err := c.servers.Connect(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	positions := map[uint64]ForeignPosition{}
	for step, err := range c.dumps.Events(t.Context(), dump.Scan{Address: s.Address, Server: sv, From: event.Position{File: from.File, Offset: 4}}) {
		if err != nil {
			t.Fatal(err)
		}
		if step.Start >= to.Offset {
			break
		}
		if step.Start >= from.Offset {
			positions[step.Start] = ForeignPosition{File: from.File, Offset: step.Start, Time: step.Raw.Time, ServerID: step.Raw.ServerID}
		}
	}
	return positions
}
