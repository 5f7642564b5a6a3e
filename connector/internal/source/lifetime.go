package source

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"time"
)

// idleSeconds is how long the server keeps a session whose client is silent. It is text so
// that tests can shorten it with the linker's -X flag.
var idleSeconds = "60"

func idleTimeout() time.Duration {
	seconds, _ := strconv.Atoi(idleSeconds)
	return time.Duration(seconds) * time.Second
}

// ScanTimeout replaces the idle timeout for the scan of a table without a key, which pauses
// in mid-result and cannot ping there.
func ScanTimeout() time.Duration { return 10 * idleTimeout() }

const (
	// dumpTimeout is long because a full ring stops our reading. A shorter one would cancel
	// scans, and let the server purge the file that it is sending.
	dumpTimeout = 24 * time.Hour

	pingTimeout = 30 * time.Second
)

// timeouts returns the part of a SET statement that ends a session whose client neither sends
// nor reads for d. A scan needs wait_timeout too: the server counts it as idle while the last
// rows are in the network's buffers.
func timeouts(d time.Duration) string {
	return fmt.Sprintf("wait_timeout=%d, net_read_timeout=%[1]d, net_write_timeout=%[1]d", int(d.Seconds()))
}

// SetScanning switches between a marked session with [ScanTimeout] and an ordinary one.
func (s *SQLSession) SetScanning(ctx context.Context, scanning bool) error {
	if err := s.setMarked(ctx, scanning); err != nil {
		return err
	}
	if scanning {
		return s.setTimeout(ctx, ScanTimeout())
	}
	return s.setTimeout(ctx, idleTimeout())
}

// PrepareDump makes the session a binlog connection. The caller then has Conn to itself.
func (s *SQLSession) PrepareDump(ctx context.Context) error {
	s.silent.Store(true)
	holdsOneLock := strings.HasPrefix(s.version, "5.6.") // and dump.Claim needs it
	if err := s.setMarked(ctx, !holdsOneLock); err != nil {
		return err
	}
	return s.setTimeout(ctx, dumpTimeout)
}

func (s *SQLSession) setTimeout(ctx context.Context, d time.Duration) error {
	s.lasting.Store(true) // also if the answer is lost
	_, err := s.Query(ctx, "SET SESSION "+timeouts(d))
	s.lasting.Store(err != nil || d > idleTimeout())
	return err
}

// Reserve keeps pings off Conn until release is called.
func (s *SQLSession) Reserve(ctx context.Context) (release func(), err error) {
	select {
	case s.inUse <- struct{}{}:
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	s.schedulePing()
	return func() {
		s.schedulePing()
		<-s.inUse
	}, nil
}

func (s *SQLSession) schedulePing() { s.pings.Reset(idleTimeout() / 2) }

// keepAlive runs when the session has been idle, or in one statement, for half its timeout.
func (s *SQLSession) keepAlive() {
	select {
	case s.inUse <- struct{}{}:
		s.ping()
		<-s.inUse
	default:
		if !s.lasting.Load() {
			s.owner.doubt(s)
		}
	}
	if !s.silent.Load() {
		s.schedulePing()
	}
}

// ping disconnects if there is no answer, so that the next statement fails at once. It sets no
// deadline, because that could overwrite an interruption.
func (s *SQLSession) ping() {
	if s.silent.Load() {
		return
	}
	defer time.AfterFunc(pingTimeout, s.disconnect).Stop()
	if s.Conn.Ping() != nil {
		s.disconnect()
	}
}
