package connector

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/binlogmq/binlogmq/connector/internal/catalog"
	"github.com/binlogmq/binlogmq/connector/internal/commit"
	"github.com/binlogmq/binlogmq/connector/internal/source"
)

const (
	// binlogLockTimeout allows for a large transaction that the server is writing to its binlog.
	binlogLockTimeout = 30 * time.Second

	// uptimeTolerance allows for the rounding of the server's uptime, and for a round trip.
	uptimeTolerance = 2 * time.Second
)

// commitAsker asks the server of one stream about its commits. It borrows the session for
// table definitions, so it needs no connection of its own.
type commitAsker struct {
	catalog *catalog.Catalog
	timeout time.Duration // of a query
	began   time.Time     // the server has been running since before then
	trusted *source.SQLSession
}

func newCommitAsker(cat *catalog.Catalog, readTimeout time.Duration) commitAsker {
	return commitAsker{catalog: cat, timeout: readTimeout + commit.LongestQuestion, began: time.Now()}
}

// query implements [commit.Query]. It notices a dead server about as soon as the stream would.
func (a *commitAsker) query(ctx context.Context, sql string) (rows [][]string, err error) {
	err = a.withSession(ctx, func(s *source.SQLSession) (err error) {
		s.Timeout = a.timeout
		rows, err = s.Rows(ctx, sql)
		return err
	})
	return rows, err
}

// withSession calls f with a session on the very server process that has sent the stream. An error must end the stream.
func (a *commitAsker) withSession(ctx context.Context, f func(*source.SQLSession) error) error {
	var silence error
	err := a.catalog.WithSession(func(s *source.SQLSession) error {
		defer func(usual time.Duration) { s.Timeout = usual }(s.Timeout)
		s.Timeout = binlogLockTimeout
		began := time.Now()
		err := a.trust(ctx, s)
		if err == nil {
			err = f(s)
		}
		if s.TimedOut(err, began) && !source.IsCommitPending(err) { // a new connection would only delay a failover
			s.Close()
			silence = err
			return nil
		}
		return err
	})
	return cmp.Or(err, silence)
}

// trust rejects a new session if the server has restarted since the stream began. A crash can remove a
// transaction that the reader has received, and its GTID or offset may then name another one (I15).
func (a *commitAsker) trust(ctx context.Context, s *source.SQLSession) error {
	if s == a.trusted {
		return nil
	}
	age := time.Since(a.began)
	r, err := s.Query(ctx, "SHOW STATUS LIKE 'Uptime'")
	if err != nil {
		return err
	}
	if r.Rows() == 0 || time.Duration(r.Number(0, 1))*time.Second+uptimeTolerance < age {
		return fmt.Errorf("%s has restarted", s.Address)
	}
	a.trusted = s
	return nil
}
