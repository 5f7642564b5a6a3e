package connector

import (
	"context"
	"errors"
	"time"

	"github.com/binlogmq/binlogmq/connector/internal/source"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
)

// stallGrace keeps a restart of replication from raising an alarm.
const stallGrace = 3 * time.Second

// stallWatch notices that changes do not reach the server that is read.
type stallWatch struct {
	server      *source.Server
	wasReadOnly bool
	since       time.Time // of the current stall
}

// update returns the reason for a stall, or nil. last is the last transaction read.
func (w *stallWatch) update(o *observation, last event.Stamp, now time.Time) error {
	if w.server == nil || !w.server.Is(o.server) {
		*w = stallWatch{}
	}
	w.server, w.wasReadOnly = o.server, o.server.ReadOnly() || w.wasReadOnly && !o.replicating()
	// A writable server counts as promoted once it takes writes of its own.
	err := stallOf(o, w.wasReadOnly || last.IsZero() || last.ServerID == o.server.ID)
	if err == nil || w.since.IsZero() {
		w.since = now
	}
	if err == nil {
		w.since = time.Time{}
	} else if now.Sub(w.since) < stallGrace {
		return nil
	}
	return err
}

// stallOf returns why the server gets no new transactions, or nil. A promoted replica
// often keeps its old channel, so that counts only if the server is not promoted.
func stallOf(o *observation, promotedIfWritable bool) error {
	var why string
	switch c := o.replica.Stopped(); {
	case o.replica.Isolated != "":
		return errcode.SourceReplicationStopped.Errorf("the Galera node at %s is not part of a working cluster: %s; fix: let it rejoin, or list the other nodes in source.address", o.address, o.replica.Isolated)
	case c == nil:
		return nil
	case c.Receiving && c.Errno != "": // the error's text may contain row values
		why = "its applier has stopped with error " + c.Errno
	case c.Receiving:
		why = "its applier is stopped"
	case promotedIfWritable && !o.server.ReadOnly():
		return nil
	case c.Applying:
		why = "it is not connected to its source"
	default:
		why = "replication is stopped"
	}
	return errcode.SourceReplicationStopped.Errorf("the source at %s is a replica, but %s, so changes do not arrive; "+
		"fix: see SHOW REPLICA STATUS and restart replication, or list the primary in source.address; if it was promoted, remove its replication settings", o.address, why)
}

// findFiltered returns a *StopError if replication filters exclude captured tables.
func (c *Connector) findFiltered(ctx context.Context, s *source.Session, sv *source.Server, replica source.Replication) (problem, err error) {
	if !replica.Applying() {
		return nil, nil
	}
	names, err := c.filteredTables(ctx, s, sv, replica)
	if len(names) == 0 {
		return nil, err
	}
	return c.diag.fatal(errcode.SourceReplicationFiltered, "the source is a replica whose replicate-* filters exclude captured tables: "+named(names),
		"remove the filter and restore the tables, exclude them in tables, or read from the primary", nil), err
}

// setStalled updates Status.Stalled, and logs when it changes.
func (c *Connector) setStalled(stall error) {
	var previous error
	c.state.update(func(s *Status) { previous, s.Stalled = s.Stalled, stall })
	switch {
	case stall != nil && (previous == nil || previous.Error() != stall.Error()):
		c.log.Warn("changes do not reach the source", "error", stall)
	case stall == nil && previous != nil:
		c.log.Info("changes reach the source again")
	}
}

// outageIfBinlogOff makes a missing binlog temporary once the source has been read.
// During an Aurora failover, the address briefly leads to a reader, which has none.
func (c *Connector) outageIfBinlogOff(err error) error {
	stop, ok := errors.AsType[*StopError](err)
	if !ok || stop.Code != string(errcode.SourceBinlogDisabled) {
		return err
	}
	if !c.selector.hasRead() && c.diag.knownServer().Vars["innodb_read_only"] != "ON" {
		return err
	}
	return errcode.SourceBinlogDisabled.Errorf("the address leads to a server without a binary log; fix: wait for the failover to end, or else %s", stop.Remedy)
}
