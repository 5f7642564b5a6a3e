package mysql

// leaseRow is a row of the lease table. A missing row is the zero value.
type leaseRow struct {
	session, term, acquiredAt, revision, rollbackRevision int64

	owned bool   // the session has not expired; only readLeases sets this and node
	node  string // the owner's name
}

const leaseColumns = "session, epoch, acquired_at, revision, rollback_revision"

func scanLease(r row) leaseRow {
	return leaseRow{session: r.number(0), term: r.number(1), acquiredAt: r.number(2), revision: r.number(3), rollbackRevision: r.number(4)}
}

// readLeases returns the deployment's leases by destination.
func readLeases(c *conn) (map[string]leaseRow, error) {
	leases := map[string]leaseRow{}
	err := c.query(func(r row) {
		l := scanLease(r)
		l.node, l.owned = r.text(6), r.number(7) == 1
		leases[r.text(5)] = l
	}, "SELECT "+leaseColumns+", destination, IFNULL(node, ''), (expires_at > UTC_TIMESTAMP(6)) IS TRUE "+
		"FROM {leases} LEFT JOIN {nodes} USING (deployment, session) WHERE {ours}")
	return leases, err
}

// liveNode returns the name of a session's node, unless it has expired.
func liveNode(c *conn, session int64) (name string, alive bool, err error) {
	const query = "SELECT node FROM {nodes} WHERE {ours} AND session = %s AND expires_at > UTC_TIMESTAMP(6)"
	found := func(r row) { name, alive = r.text(0), true }
	// The first read may be stale and miss a renewal. Locking at once would let a
	// frozen process block the renewals of a healthy owner.
	if err = c.query(found, query, session); err == nil && !alive {
		err = c.query(found, query+" FOR UPDATE", session)
	}
	return name, alive, err
}

func insertLease(c *conn, destination string) error {
	return c.exec("INSERT INTO {leases} (deployment, destination) VALUES ({deployment}, %s) ON DUPLICATE KEY UPDATE epoch = epoch", destination)
}

// updateLease locks a lease and commits what change makes of it. seen is the
// highest revision that this process knew before it took the lock.
func (s *Store) updateLease(c *conn, destination string, change func(row *leaseRow, seen int64) error) error {
	seen := s.seenRevision(destination)
	var l leaseRow
	err := c.transaction(func() error {
		err := c.query(func(r row) { l = scanLease(r) }, "SELECT "+leaseColumns+" FROM {leases} WHERE {ours} AND destination = %s FOR UPDATE", destination)
		if err == nil {
			err = change(&l, seen)
		}
		if err != nil {
			return err
		}
		return c.exec("UPDATE {leases} SET session = %s, epoch = %s, acquired_at = %s, revision = %s, rollback_revision = %s WHERE {ours} AND destination = %s",
			l.session, l.term, l.acquiredAt, l.revision, l.rollbackRevision, destination)
	})
	if err == nil {
		s.noteRevision(destination, l.revision)
	}
	return err
}

func (s *Store) seenRevision(destination string) int64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.revisions[destination]
}

func (s *Store) noteRevision(destination string, revision int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.revisions[destination] = max(s.revisions[destination], revision)
}
