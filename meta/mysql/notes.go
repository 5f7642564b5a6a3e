package mysql

import (
	"strconv"

	"github.com/binlogmq/binlogmq/internal/lib/cluster"
	"github.com/binlogmq/binlogmq/meta/internal/placement"
)

// A node's notes are a row of the state table, named after its session. Older releases ignore this kind.
const notesKind = "node"

// Roster is for package engine. Other programs have no use for it.
func (s *Store) Roster() *cluster.Roster { return s.roster }

func readNotes(c *conn) (map[int64]string, error) {
	notes := map[int64]string{}
	err := c.query(func(r row) {
		if session, err := strconv.ParseInt(r.text(0), 10, 64); err == nil {
			notes[session] = r.text(1)
		}
	}, "SELECT name, data FROM {state} WHERE {ours} AND kind = %s", notesKind)
	return notes, err
}

// writeNotes deletes the row if notes is empty.
func writeNotes(c *conn, session int64, notes string) error {
	name := strconv.FormatInt(session, 10)
	if notes == "" {
		return c.exec("DELETE FROM {state} WHERE {ours} AND "+matchKey+" AND part = 0", notesKind, "", name)
	}
	return c.exec("INSERT INTO {state} (deployment, kind, destination, name, part, revision, data) VALUES ({deployment}, %s, '', %s, 0, 0, %s) "+
		"ON DUPLICATE KEY UPDATE data = %[3]s", notesKind, name, notes)
}

// readCluster publishes this node's notes, updates the roster, and returns the members. The
// leases must have been read first, because a node notes a stop before it releases the lease.
func (s *Store) readCluster(c *conn, rows map[string]leaseRow) ([]placement.Member, error) {
	notes, err := readNotes(c)
	if err != nil {
		return nil, err
	}
	if own := s.roster.Encode(s.session); own != notes[s.session] {
		if err := writeNotes(c, s.session, own); err != nil {
			return nil, err
		}
		notes[s.session] = own
	}
	processes, err := readProcesses(c)
	if err != nil {
		return nil, err
	}
	var members []placement.Member
	var nodes []cluster.Node
	for _, p := range processes {
		isCommand := len(p.Destinations) == 0 && notes[p.Session] == "" && p.Session != s.session
		if !isCommand {
			members = append(members, p)
			nodes = append(nodes, cluster.Node{Session: p.Session, Name: p.Name, Notes: cluster.ParseNotes([]byte(notes[p.Session]))})
		}
		delete(notes, p.Session)
	}
	for expired := range notes {
		if err := writeNotes(c, expired, ""); err != nil {
			return nil, err
		}
	}
	leases := map[string]cluster.Lease{}
	for destination, row := range rows {
		leases[destination] = cluster.Lease{Session: row.session, Term: row.term}
	}
	s.roster.SetView(cluster.NewView(s.session, nodes, leases))
	return members, nil
}
