package connector

import (
	"context"
	"fmt"

	"github.com/binlogmq/binlogmq/connector/internal/source"
	mysqldial "github.com/binlogmq/binlogmq/internal/dial/mysql"
)

// dial connects to addr and logs in.
func (c *Connector) dial(ctx context.Context, addr string) (*source.Session, error) {
	ctx, cancel := context.WithTimeout(ctx, c.opt.DialTimeout)
	defer cancel()
	dialer := mysqldial.Dialer{User: c.opt.User, Password: c.opt.Password, PasswordFunc: c.opt.PasswordFunc, TLS: c.opt.TLS, CAFile: c.opt.CAFile}
	conn, err := dialer.Dial(ctx, addr)
	if err != nil {
		return nil, fmt.Errorf("connecting to %s: %w", addr, err)
	}
	c.diag.loggedIn.Store(true)
	s, err := source.NewSession(ctx, conn, addr)
	if err != nil {
		return nil, err
	}
	c.log.Debug("source session opened", "address", addr, "connection_id", conn.GetConnectionID(), "tls", c.opt.TLS != nil)
	return s, nil
}
