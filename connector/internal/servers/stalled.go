package servers

import (
	"context"
	"errors"
	"time"

	"github.com/binlogmq/binlogmq/connector/binlog"
	"github.com/binlogmq/binlogmq/connector/internal/diagnose"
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
func (w *stallWatch) update(o *Observation, last event.Stamp, now time.Time) error {
	if w.server == nil || !w.server.Is(o.Server) {
		*w = stallWatch{}
	}
	w.server, w.wasReadOnly = o.Server, o.Server.ReadOnly() || w.wasReadOnly && !o.Replicating()
	// A writable server counts as promoted once it takes writes of its own.
	err := stallOf(o, w.wasReadOnly || last.IsZero() || last.ServerID == o.Server.ID)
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

// inGrace reports whether update has seen a stall but has not reported it yet.
func (w *stallWatch) inGrace(stall error) bool { return stall == nil && !w.since.IsZero() }

// applierStopped reports whether replication waits for somebody to start it. A receiver
// reconnects by itself, and so does a member of a group.
func applierStopped(o *Observation) bool {
	c := o.Replica.Stopped()
	return c != nil && !c.Applying && o.Replica.Isolated == "" && !o.Replica.LeftGroup()
}

// stallOf returns why the server gets no new transactions, or nil. A promoted replica
// often keeps its old channel, so that counts only if the server is not promoted.
func stallOf(o *Observation, promotedIfWritable bool) error {
	var why string
	switch c := o.Replica.Stopped(); {
	case o.Replica.Isolated != "":
		return errcode.SourceReplicationStopped.Errorf("the Galera node at %s is not part of a working cluster: %s", o.address, o.Replica.Isolated).
			WithFix("let it rejoin, or list the other nodes in source.address")
	case o.Replica.LeftGroup():
		return errcode.SourceReplicationStopped.Errorf("the member at %s gets no changes from its replication group: %s", o.address, o.Replica.Group.Problem).
			WithFix("let it rejoin, or list the other members in source.address")
	case c == nil:
		return nil
	case c.Receiving && c.Errno != "": // the error's text may contain row values
		why = "its applier has stopped with error " + c.Errno
	case c.Receiving:
		why = "its applier is stopped"
	case promotedIfWritable && !o.Server.ReadOnly():
		return nil
	case c.Applying:
		why = "it is not connected to its source"
	default:
		why = "replication is stopped"
	}
	return errcode.SourceReplicationStopped.Errorf("the source at %s is a replica, but %s, so changes do not arrive", o.address, why).
		WithFix("restart replication, or list the primary in source.address; if it was promoted, remove its replication settings")
}

// FindFiltered returns a *binlog.StopError if replication filters exclude captured tables.
func (l *List) FindFiltered(ctx context.Context, s *source.SQLSession, sv *source.Server, replica source.Replication) (problem, err error) {
	if !replica.Applying() {
		return nil, nil
	}
	names, err := l.Positions.On(s, sv).FilteredTables(ctx, replica)
	if len(names) == 0 {
		return nil, err
	}
	return l.Diag.Fatal(errcode.SourceReplicationFiltered, "the source is a replica whose replicate-* filters exclude captured tables: "+diagnose.Names(names),
		"list the replica's own in source.local_tables; for others, remove the filter and restore them, or read from the primary", nil), err
}

// OutageIfBinlogOff makes a missing binlog temporary once the source has been read.
// During an Aurora failover, the address briefly leads to a reader, which has none.
func (l *List) OutageIfBinlogOff(err error) error {
	stop, ok := errors.AsType[*binlog.StopError](err)
	if !ok || stop.Code != errcode.SourceBinlogDisabled {
		return err
	}
	if !l.Selector.hasRead() && l.Diag.KnownServer().Vars["innodb_read_only"] != "ON" {
		return err
	}
	return errcode.SourceBinlogDisabled.New("the address leads to a server without a binary log").WithFixf("wait for the failover to end, or else %s", stop.Fix)
}
