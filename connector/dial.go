package connector

import (
	"context"
	"fmt"

	"github.com/binlogmq/binlogmq/connector/internal/source"
	mysqldial "github.com/binlogmq/binlogmq/internal/lib/dial/mysql"
)

// dial connects to addr and logs in. If the server has no room for the connection,
// snapshots give up theirs.
func (c *Connector) dial(ctx context.Context, addr string) (*source.Session, error) {
	dialer := mysqldial.Dialer{User: c.opt.User, Password: c.opt.Password, PasswordFunc: c.opt.PasswordFunc, TLS: c.opt.TLS, CAFile: c.opt.CAFile}
	var s *source.Session
	closed, err := c.selector.budget.Dial(ctx, addr, func() error {
		ctx, cancel := context.WithTimeout(ctx, c.opt.DialTimeout)
		defer cancel()
		conn, err := dialer.Dial(ctx, addr)
		if err != nil {
			return c.diag.dialFailed(fmt.Errorf("connecting to %s: %w", addr, err))
		}
		c.diag.loggedIn.Store(true)
		s, err = source.NewSession(ctx, conn, addr)
		return err
	})
	if err != nil {
		return nil, err
	}
	s.OnClose = closed
	c.log.Debug("source session opened", "address", addr, "connection_id", s.Conn.GetConnectionID(), "tls", c.opt.TLS != nil)
	return s, nil
}
