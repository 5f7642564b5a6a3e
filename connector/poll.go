package connector

import (
	"context"
	"errors"
	"time"

	"github.com/binlogmq/binlogmq/connector/internal/source"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/retry"
)

// The checks for unlogged and filtered tables repeat, because a running server can
// become a replica or gain a table.
const (
	pollsPerSettingsCheck = 5
	filterCheckInterval   = time.Minute
)

// poller watches the server that is read on its own connection, so that lag stays
// current while the reader is blocked.
type poller struct {
	c     *Connector
	s     *source.Session
	sv    *source.Server
	polls int

	purged    event.GTIDSet
	stalls    stallWatch
	filtered  error
	filters   string // that filtered was found with
	filtersAt time.Time
}

// poll updates Status until ctx ends. The reader reports connection errors.
func (c *Connector) poll(ctx context.Context) {
	p := &poller{c: c}
	defer p.disconnect()
	for retry.Sleep(ctx, c.opt.PollPeriod) == nil {
		if err := p.update(ctx); err != nil {
			c.log.Debug("source position poll failed", "error", err)
			c.state.update(func(s *Status) { s.LagKnown, s.ReplicaDelayKnown = false, false })
			p.disconnect()
		}
	}
}

func (p *poller) disconnect() {
	p.s.Close()
	p.s = nil
}

func (p *poller) update(ctx context.Context) (err error) {
	c, status, read := p.c, p.c.Status(), p.c.state.server()
	if read == nil {
		return nil
	}
	if p.s == nil || p.s.Address != status.Address || !p.sv.Is(read) {
		p.disconnect()
		if p.s, err = c.dialSame(ctx, status.Address, read); err != nil {
			return err
		}
		p.sv, p.polls, p.filtersAt = read, 0, time.Time{}
	}
	o, err := c.observe(ctx, p.s, p.sv)
	if err != nil {
		return err
	}
	// The status is older than the observation, so only a reset puts it after the end.
	if read, end := event.FileNumber(status.File), event.FileNumber(o.file); o.file != "" && (end < read || end == read && o.offset < status.Offset) {
		c.state.doubted.Store(true)
	}
	if err := errors.Join(p.reportLag(ctx, &status, &o), p.noticePurge(ctx)); err != nil {
		return err
	}
	if p.polls++; p.polls%pollsPerSettingsCheck == 1 {
		c.log.Debug("source progress", "file", status.File, "offset", status.Offset, "source_file", o.file, "source_offset", o.offset, "rows", status.Rows)
		err = c.reportUnlogged(ctx, p.s, o.server)
	}
	// Listing the tables is costly, so new tables may take a while to count.
	if filters := o.replica.Filters(); err == nil && (filters != p.filters || time.Since(p.filtersAt) > filterCheckInterval) {
		p.filters, p.filtersAt = filters, time.Now()
		p.filtered, err = c.findFiltered(ctx, p.s, o.server, o.replica)
	}
	position, _ := c.state.readPosition()
	c.setStalled(errors.Join(p.stalls.update(&o, position.Fingerprint.Last, time.Now()), p.filtered))
	return err
}

func (p *poller) reportLag(ctx context.Context, status *Status, o *observation) (err error) {
	var files []source.BinlogFile
	if o.file != "" && status.File != o.file {
		if files, err = p.s.Binlogs(ctx); err != nil {
			return err
		}
	}
	state := &p.c.state
	state.update(func(s *Status) {
		state.files, state.observed = files, *o
		s.SourceFile, s.SourceAt, s.SourceAsked, s.LagKnown = o.file, o.offset, time.Now(), o.file != ""
		s.ReplicaDelay, s.ReplicaDelayKnown = o.replica.Delay()
	})
	return nil
}

// noticePurge lets the reader, which knows what it has read, look at a new gtid_purged.
func (p *poller) noticePurge(ctx context.Context) error {
	if p.sv.MariaDB || !p.sv.GTIDs {
		return nil
	}
	purged, err := p.s.GTIDVariable(ctx, "gtid_purged")
	if err == nil && !purged.Equal(p.purged) {
		p.purged = purged
		p.c.state.doubted.Store(true)
	}
	return err
}
