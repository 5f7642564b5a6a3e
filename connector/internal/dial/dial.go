// Package dial opens sessions on the source. An address may be a proxy or a name that
// moves, so callers can ask for one particular server.
package dial

import (
	"context"
	"fmt"
	"log/slog"
	"time"

	"github.com/binlogmq/binlogmq/connector/internal/budget"
	"github.com/binlogmq/binlogmq/connector/internal/diagnose"
	"github.com/binlogmq/binlogmq/connector/internal/source"
	mysqldial "github.com/binlogmq/binlogmq/internal/lib/dial/mysql"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/internal/lib/stuck"
)

// Dialer opens the sessions of one destination. It is safe for concurrent use.
type Dialer struct {
	Login   mysqldial.Dialer
	Timeout time.Duration // to connect and log in
	Budget  *budget.Budget
	Owner   *source.Owner
	Diag    *diagnose.Diagnoser
	Log     *slog.Logger

	WaitForCommit string // as in connector.Options
}

// Dial connects to addr and logs in. If the server has no room for the connection,
// snapshots give up theirs.
func (d *Dialer) Dial(ctx context.Context, addr string) (*source.SQLSession, error) {
	defer stuck.Wait(ctx).End() // for the source
	login := d.Login
	login.Timeout = d.Timeout
	login.Yields = d.Budget.ForLease(ctx)
	var s *source.SQLSession
	closed, err := d.Budget.Dial(ctx, addr, func() error {
		conn, err := login.Dial(ctx, addr)
		if err != nil {
			return d.Diag.DialFailed(fmt.Errorf("connecting to %s: %w", addr, err))
		}
		ctx, cancel := context.WithTimeout(ctx, d.Timeout)
		defer cancel()
		s, err = source.NewSQLSession(ctx, conn, addr, d.Owner, d.Log)
		if err != nil {
			return d.Diag.DialFailed(err) // MariaDB reports an expired password only now
		}
		d.Diag.LoggedIn()
		return nil
	})
	if err != nil {
		return nil, err
	}
	s.OnClose = closed
	s.WaitForCommit = d.WaitForCommit
	d.Log.Debug("source session opened", "address", addr, "connection_id", s.Conn.GetConnectionID(), "encryption", mysqldial.EncryptionOf(s.Conn).Summary)
	return s, nil
}

// redials is how often an address is dialed in search of one server, because a proxy
// may spread connections over several.
const redials = 8

// Same connects to the server sv at addr.
func (d *Dialer) Same(ctx context.Context, addr string, sv *source.Server) (*source.SQLSession, error) {
	s, found, err := d.Until(ctx, addr, sv.Is)
	if err == nil && !sv.Is(found) {
		s.Close()
		return nil, errcode.SourceUnreachable.Errorf("%s leads to server %s, but the stream comes from %s", addr, found.UUID, sv.UUID).
			WithFix("unless this is a failover, make each source.address lead to one server at a time")
	}
	return s, err
}

// Until returns a session of a wanted server at addr, or else of the last that answered.
func (d *Dialer) Until(ctx context.Context, addr string, wanted func(*source.Server) bool) (*source.SQLSession, *source.Server, error) {
	for attempt := 1; ; attempt++ {
		s, err := d.Dial(ctx, addr)
		if err != nil {
			return nil, nil, err
		}
		sv, err := s.Server(ctx)
		if err == nil && (attempt == redials || wanted(sv)) {
			return s, sv, nil
		}
		if s.Close(); err != nil {
			return nil, nil, err
		}
	}
}

// AnyServer makes [Dialer.Until] accept the first server that answers.
func AnyServer(*source.Server) bool { return true }
