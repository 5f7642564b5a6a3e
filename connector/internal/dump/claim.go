package dump

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/binlogmq/binlogmq/connector/binlog"
	"github.com/binlogmq/binlogmq/connector/internal/diagnose"
	"github.com/binlogmq/binlogmq/connector/internal/source"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
)

const (
	// A reader yields after maxEvictions in evictionWindow. A single one can be an overlapping restart.
	maxEvictions   = 3
	evictionWindow = 10 * time.Minute
	// A reader that has streamed this long endures one more eviction, so that a newcomer yields first.
	establishedAfter = 5 * time.Second

	// The pause after a conflict grows while the other reader is invisible, because each attempt evicts it.
	minConflictPause = 10 * time.Second
	maxConflictPause = 5 * time.Minute
)

// Claim is one reader's use of a replica identity. It is not safe for concurrent use.
//
// Two readers with one identity evict each other in turns, until one yields. That one requests no
// binlog while it can see the other: in the list of replicas, or by a user lock that each reader
// takes after an eviction. The lock serves the servers and accounts that have no such list.
type Claim struct {
	client *Client
	id     Identity

	admitted    time.Time // when the last stream began
	ended       bool      // the source ended that stream without an error
	evictions   []time.Time
	established bool // at the first of them
	yielding    bool
	pause       time.Duration // after it last yielded
}

// Conflict means that another reader has the identity. It ends when that reader has gone.
type Conflict struct {
	error
	Pause time.Duration // before the next attempt
}

// Unwrap returns the error with its code.
func (c *Conflict) Unwrap() error { return c.error }

func newConflict(problem, remedy string, pause time.Duration) error {
	return &Conflict{errcode.SourceServerIDConflict.Errorf("%s; reading resumes when it has gone", problem).WithFix(remedy), pause}
}

// Claim returns the Claim of a new reader.
func (c *Client) Claim(id Identity) Claim { return Claim{client: c, id: id} }

// Admit returns a *Conflict if s must not request the binlog yet.
func (c *Claim) Admit(ctx context.Context, s *source.SQLSession, sv *source.Server) error {
	listed, err := c.client.findReplica(ctx, s, sv, c.id)
	if err != nil {
		return err
	}
	if listed != nil && !listed.is(c.id) {
		if former := c.client.FormerHost; former == "" || !listed.is(c.client.identityOn(former, c.id.Slot)) {
			problem, remedy := c.client.describeRival(ctx, s, listed)
			return newConflict(problem, remedy, minConflictPause)
		}
		// MySQL evicts only a connection with our UUID. One that remains does not keep us from reading.
		if id := lockHolder(ctx, s, serverIDLock(c.id.ServerID)); id != "" {
			_, _ = s.Query(ctx, "KILL ("+id+")") // a proxy could take a plain number for one of its own IDs
		}
	}
	silent := !sv.MariaDB && sv.Dialect().Version < 50700 // MySQL 5.6 gives no reason for an eviction
	if silent || len(c.evictions) > 0 {
		held, err := lock(ctx, s, "binlogmq-"+c.id.UUID)
		switch {
		case err != nil:
			return err
		case c.yielding && (held || listed != nil):
			return c.conflict(minConflictPause)
		case silent && c.ended && held:
			if err := c.evicted(time.Now()); err != nil {
				return err
			}
		}
	}
	if c.id.ServerID == c.client.ServerID && sv.HasSafeReplicaList() { // a reader on another host can then name this connection
		_, err = lock(ctx, s, serverIDLock(c.id.ServerID))
	}
	c.admitted, c.yielding = time.Now(), false
	return err
}

func serverIDLock(id uint32) string { return fmt.Sprintf("binlogmq-server-id-%d", id) }

// lockHolder returns the ID of a connection that has called lock, or "" if none is known.
func lockHolder(ctx context.Context, s *source.SQLSession, name string) string {
	r, _ := s.Query(ctx, fmt.Sprintf("SELECT COALESCE(IS_USED_LOCK('%s'), IS_USED_LOCK('%[1]s-2'))", name))
	if r.Rows() == 0 || r.Number(0, 0) == 0 {
		return ""
	}
	return strconv.FormatUint(r.Number(0, 0), 10)
}

// lock makes s visible to other readers, and reports whether one of them is. There are two
// locks, because the connection that s will evict still holds one.
func lock(ctx context.Context, s *source.SQLSession, name string) (held bool, err error) {
	r, err := s.Query(ctx, fmt.Sprintf("SELECT IS_FREE_LOCK('%s') AND IS_FREE_LOCK('%[1]s-2')", name))
	if err == nil {
		held = r.Rows() > 0 && r.Text(0, 0) == "0"
		_, err = s.Query(ctx, fmt.Sprintf("SELECT IF(GET_LOCK('%s', 0), 1, GET_LOCK('%[1]s-2', 0))", name))
	}
	if source.ErrorCode(err) != 0 {
		err = nil // some versions of Galera refuse user locks
	}
	return held, err
}

// Ended takes the error of an attempt to read. It returns a *Conflict if the reader must
// wait for another, and otherwise nil.
func (c *Claim) Ended(err error, now time.Time) error {
	c.ended = errors.Is(err, binlog.ErrStreamEnd)
	if conflict, ok := errors.AsType[*Conflict](err); ok {
		return conflict
	}
	if diagnose.Evicted(err) {
		return c.evicted(now)
	}
	return nil
}

func (c *Claim) evicted(now time.Time) error {
	c.evictions = slices.DeleteFunc(c.evictions, func(at time.Time) bool { return now.Sub(at) > evictionWindow })
	if len(c.evictions) == 0 {
		c.established, c.pause = now.Sub(c.admitted) > establishedAfter, 0
	}
	c.evictions = append(c.evictions, now)
	limit := maxEvictions
	if c.established {
		limit++
	}
	if len(c.evictions) < limit && c.pause == 0 {
		return nil
	}
	c.yielding, c.pause = true, min(max(2*c.pause, minConflictPause), maxConflictPause)
	return c.conflict(c.pause)
}

func (c *Claim) conflict(pause time.Duration) error {
	return newConflict(fmt.Sprintf("another replica uses our server ID %d or UUID %s, probably a process that runs from a copy of this state", c.id.ServerID, c.id.UUID),
		"stop one of the two processes; if the other is a database replica or an unrelated pipeline, give that one another server ID", pause)
}
