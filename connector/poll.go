package connector

import (
	"context"
	"time"

	"github.com/binlogmq/binlogmq/connector/internal/source"
	"github.com/binlogmq/binlogmq/internal/retry"
)

// pollsPerSettingsCheck spaces out the checks for unlogged tables. They repeat
// because a running server can become a replica or gain a database.
const pollsPerSettingsCheck = 5

// poller queries the source on its own connection, so that lag stays current
// while the reader is blocked.
type poller struct {
	c     *Connector
	s     *source.Session
	sv    *source.Server
	polls int
}

// poll updates Status until ctx ends. The reader reports connection errors.
func (c *Connector) poll(ctx context.Context) {
	p := &poller{c: c}
	defer p.disconnect()
	for retry.Sleep(ctx, c.opt.PollPeriod) == nil {
		if err := p.update(ctx); err != nil {
			c.log.Debug("source position poll failed", "error", err)
			c.state.update(func(s *Status) { s.LagKnown = false })
			p.disconnect()
		}
	}
}

func (p *poller) disconnect() {
	p.s.Close()
	p.s = nil
}

func (p *poller) update(ctx context.Context) (err error) {
	c, status := p.c, p.c.Status()
	if status.Address == "" {
		return nil
	}
	if p.s == nil || p.s.Address != status.Address || p.sv.UUID != status.ServerUUID {
		p.disconnect()
		if p.s, err = c.dial(ctx, status.Address); err != nil {
			return err
		}
		if p.sv, err = p.s.Server(ctx); err != nil {
			return err
		}
	}
	file, offset, _, err := p.s.BinlogStatus(ctx, p.sv)
	if err != nil {
		return err
	}
	var files []source.BinlogFile
	if status.File != file {
		if files, err = p.s.Binlogs(ctx); err != nil {
			return err
		}
	}
	c.state.update(func(s *Status) {
		c.state.files = files
		s.SourceFile, s.SourceAt, s.SourceAsked, s.LagKnown = file, offset, time.Now(), true
	})
	if p.polls++; p.polls%pollsPerSettingsCheck != 0 {
		return nil
	}
	c.log.Debug("source progress", "file", status.File, "offset", status.Offset, "source_file", file, "source_offset", offset, "rows", status.Rows)
	return c.reportUnlogged(ctx, p.s, p.sv)
}
