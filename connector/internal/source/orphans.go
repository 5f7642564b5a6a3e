package source

import (
	"context"
	"crypto/rand"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/go-mysql-org/go-mysql/mysql"

	"github.com/binlogmq/binlogmq/internal/lib/lists"
)

const (
	// An owner that runs asks the server for its position more often than this.
	activeSeconds = 6

	// formerPatience is how long a former owner may stay active before it counts as
	// another deployment, from whose state ours was copied.
	formerPatience = 15 * time.Second
)

// Owner is the holder of a group of sessions: one command, or one destination under one lease.
// It ends the orphans that it and its predecessors have left on a server. The zero value is
// ready, and is safe for concurrent use.
//
// A session with a long timeout is marked: it takes a user lock whose name is its owner's random mark
// and its own ID. That lock is the only proof that a session may be ended. A destination saves each
// owner's mark, so an owner knows those before it, and can never learn a later one. A copy of the
// state knows them too, so an owner that runs keeps one marked session active; see [SQLSession.Attend].
type Owner struct {
	mu      sync.Mutex
	mark    string
	former  []string
	servers map[string]*orphans
}

// orphans is what an Owner has yet to look for on one server.
type orphans struct {
	former  []string      // the marks of predecessors
	since   time.Time     // of the first session there
	closed  []string      // the IDs of closed sessions that the server may keep for long
	doubted []*SQLSession // open, but waiting long for an answer
}

// Mark returns the prefix of the locks of the Owner's sessions.
func (o *Owner) Mark() string {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.mark == "" {
		o.mark = "binlogmq-" + rand.Text()[:16] + "-"
	}
	return o.mark
}

// Succeed names the marks of the Owner's predecessors. Call it before the first session.
func (o *Owner) Succeed(former []string) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.former = slices.Clone(former)
}

// update calls f with the orphans on the server of s.
func (o *Owner) update(s *SQLSession, f func(*orphans)) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.servers == nil {
		o.servers = map[string]*orphans{}
	}
	if o.servers[s.serverName] == nil {
		o.servers[s.serverName] = &orphans{former: o.former, since: time.Now()}
	}
	f(o.servers[s.serverName])
}

// opened protects a new session, which after a restart of the server may have a closed one's ID.
func (o *Owner) opened(s *SQLSession) {
	o.update(s, func(on *orphans) { on.closed = lists.Without(on.closed, s.id) })
}

func (o *Owner) closed(s *SQLSession) {
	o.update(s, func(on *orphans) { on.closed = append(on.closed, s.id) })
}

func (o *Owner) doubt(s *SQLSession) {
	o.update(s, func(on *orphans) { on.doubted = append(lists.Without(on.doubted, s), s) })
}

// setMarked takes or releases the session's mark. Other sessions have none, because MariaDB and
// MySQL 5.7 omit a locked table from information_schema, without waiting, for one that holds any lock.
func (s *SQLSession) setMarked(ctx context.Context, marked bool) error {
	if s.marked == marked {
		return nil
	}
	s.marked = marked
	statement := "DO RELEASE_LOCK(%s)"
	if marked {
		statement = "DO GET_LOCK(%s, 0)"
	}
	_, err := s.Query(ctx, fmt.Sprintf(statement, Literal(s.owner.Mark()+s.id)))
	if ErrorCode(err) != 0 {
		return nil // some versions of Galera refuse user locks
	}
	return err
}

// Attend shows that the Owner runs, and ends its orphans. Call it on a session that sends a
// statement every few seconds, after each round of them.
func (s *SQLSession) Attend(ctx context.Context) error {
	if err := s.setMarked(ctx, true); err != nil {
		return err
	}
	return s.endOrphans(ctx)
}

// endOrphans ends what the session's Owner and its predecessors have left on this server. Usually
// there is nothing to look for, and it runs no statement. It fails only if s is lost: whatever
// the server refuses to show or end is left to its timeouts.
func (s *SQLSession) endOrphans(ctx context.Context) error {
	var due orphans
	s.owner.update(s, func(on *orphans) { due = *on })
	active, err := s.killOrphans(ctx, due)
	if err != nil && ErrorCode(err) == 0 {
		return err
	}
	s.owner.update(s, func(on *orphans) {
		on.closed = lists.Without(on.closed, due.closed...)
		on.doubted = lists.Without(on.doubted, due.doubted...)
		if !active || time.Since(on.since) > formerPatience {
			on.former = nil
		}
	})
	return s.disconnectEnded(ctx, due.doubted)
}

// killOrphans spares the sessions of predecessors that are active, and reports whether there are any.
func (s *SQLSession) killOrphans(ctx context.Context, due orphans) (spared bool, err error) {
	if len(due.former)+len(due.closed) == 0 {
		return false, nil
	}
	own := s.owner.Mark()
	marks := "SELECT " + Literal(own) + " mark"
	for _, mark := range due.former {
		marks += " UNION SELECT " + Literal(mark)
	}
	r, err := s.Query(ctx, fmt.Sprintf("SELECT mark, ID, TIME < %d AND COMMAND NOT LIKE 'Binlog%%' FROM information_schema.PROCESSLIST, (%s) marks "+
		"WHERE IS_USED_LOCK(CONCAT(mark, ID))", activeSeconds, marks))
	active := map[string]bool{}
	for i := range r.Rows() {
		if r.Text(i, 0) != own && r.Number(i, 2) == 1 {
			active[r.Text(i, 0)] = true
		}
	}
	for i := range r.Rows() {
		mark, id := r.Text(i, 0), r.Owned(i, 1)
		stillOpen := mark == own && !slices.Contains(due.closed, id)
		if active[mark] || stillOpen {
			continue
		}
		// The server itself looks up the ID. A proxy could take a number for one of its own IDs.
		_, err := s.Query(ctx, "KILL IS_USED_LOCK("+Literal(mark+id)+")")
		switch code := ErrorCode(err); {
		case err != nil && code == 0:
			return false, err
		case mark == own, code == mysql.ER_NO_SUCH_THREAD:
		case err == nil:
			s.log.Info("ended a session of the former owner", "address", s.Address, "connection_id", id)
		default:
			s.log.Warn("cannot end a session of the former owner", "address", s.Address, "connection_id", id, "error", err, "hint", "if it stays, KILL it on the source")
		}
	}
	return len(active) > 0, err
}

// disconnectEnded closes the sessions that the server no longer has. If the network has lost
// them, their statements would otherwise wait out a timeout of up to ten minutes.
func (s *SQLSession) disconnectEnded(ctx context.Context, doubted []*SQLSession) error {
	for _, other := range doubted {
		r, err := s.Query(ctx, "SELECT 1 FROM information_schema.PROCESSLIST WHERE ID IN (CONNECTION_ID(), "+other.id+")")
		switch {
		case err != nil && ErrorCode(err) == 0:
			return err
		case err == nil && r.Rows() == 1: // it shows s, so it hides none of ours
			other.disconnect()
		}
	}
	return nil
}
