package dump

import (
	"context"
	"fmt"
	"os"
	"sync"
	"time"

	"github.com/binlogmq/binlogmq/connector/internal/source"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/internal/lib/retry"
)

// A server sends nothing while it searches its binlog for a GTID. Before 11.4, MariaDB reads
// the file from its start. So a search has its own time limit, which doubles when it expires.
const (
	searchTimeouts = 10 // the least limit, in read timeouts
	maxSearchLimit = time.Hour
)

// searches is what a Client has learned from the server's searches.
type searches struct {
	mu        sync.Mutex
	longest   time.Duration
	silent    silentDump
	abandoned uint32 // the connection whose BINLOG_GTID_POS may still run
	answered  gtidQuestion
	answer    event.GTIDSet
}

// silentDump is the last dump by GTID that timed out. With several replication domains,
// MariaDB can search on after its first events. A repeated request then pauses at the same byte.
type silentDump struct {
	gtids string
	bytes int64
}

// gtidQuestion has the server of one connect, so that no answer outlives a reset of the binlog.
type gtidQuestion struct {
	server *source.Server
	file   string
	offset uint64
}

func (s *searches) locked(f func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	f()
}

// search calls wait with the time that the server may take.
func (c *Client) search(wait func(limit time.Duration) error) error {
	limit := searchTimeouts * c.ReadTimeout
	c.searches.locked(func() { limit = max(limit, min(2*c.searches.longest, maxSearchLimit)) })
	defer c.Tasks.begin(c.Log, Progress{Purpose: "a GTID (searched by the server)"}).end()
	began := time.Now()
	err := wait(limit)
	took := time.Since(began)
	c.searches.locked(func() { c.searches.longest = max(c.searches.longest, min(took, limit)) })
	if took >= limit && err != nil {
		return errcode.SourceUnreachable.Errorf("the source has not found a GTID in its binlog within %v, so the next attempt waits twice as long: %w", limit, os.ErrDeadlineExceeded).
			WithFix("if this repeats, check the network and the server's disk")
	}
	return err
}

// MariaGTIDs returns MariaDB's GTID state at a binlog position.
func (c *Client) MariaGTIDs(ctx context.Context, s *source.SQLSession, sv *source.Server, file string, offset uint64) (set event.GTIDSet, err error) {
	question, known := gtidQuestion{sv, file, offset}, &c.searches
	var abandoned uint32
	known.locked(func() {
		abandoned = known.abandoned
		if known.answered == question {
			set = known.answer.Clone()
		}
	})
	if !set.IsEmpty() {
		return set, nil
	}
	defer func(usual time.Duration) { s.Timeout = usual }(s.Timeout)
	err = c.search(func(limit time.Duration) error {
		if err := awaitSearch(ctx, s, abandoned); err != nil {
			return err
		}
		s.Timeout = limit
		set, err = s.MariaGTIDs(ctx, file, offset)
		known.locked(func() {
			known.answered = question
			known.answer = set.Clone()
			if err != nil {
				known.abandoned = s.Conn.GetConnectionID()
			} else if known.abandoned == abandoned {
				known.abandoned = 0
			}
		})
		return err
	})
	return set, err
}

// awaitSearch keeps retries from piling up on the server, which finishes a BINLOG_GTID_POS
// even if its connection is closed. An abandoned dump ends when its successor evicts it.
func awaitSearch(ctx context.Context, s *source.SQLSession, connection uint32) error {
	if connection == 0 {
		return nil
	}
	query := fmt.Sprintf("SELECT 1 FROM information_schema.PROCESSLIST WHERE ID=%d AND INFO LIKE 'SELECT BINLOG_GTID%%'", connection)
	for {
		r, err := s.Query(ctx, query)
		if err != nil || r.Rows() == 0 {
			return err
		}
		if err := retry.Sleep(ctx, time.Second); err != nil {
			return err
		}
	}
}
