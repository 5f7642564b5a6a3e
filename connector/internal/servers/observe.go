package servers

import (
	"context"
	"slices"
	"time"

	"github.com/binlogmq/binlogmq/connector/internal/source"
	"github.com/binlogmq/binlogmq/event"
)

// Observation is the state of one server at one moment.
type Observation struct {
	at       time.Time // before the first query
	address  string
	Server   *source.Server
	file     string // with offset, the end of its binlog
	offset   uint64
	Executed event.GTIDSet
	Replica  source.Replication // the channels that can carry captured tables
}

// Observe reads the state of the server sv, to which s is connected.
func (l *List) Observe(ctx context.Context, s *source.SQLSession, sv *source.Server) (o Observation, err error) {
	o.at, o.address = time.Now(), s.Address
	if o.Server, err = s.Refresh(ctx, sv); err != nil {
		return o, err
	}
	if o.Replica, err = s.ReplicationOf(ctx, o.Server); err != nil {
		return o, err
	}
	o.Replica = o.Replica.For(l.tables(o.Server))
	var executed string
	o.file, o.offset, executed, err = s.BinlogStatus(ctx, o.Server)
	switch {
	case err != nil && !source.Denied(err) && !source.IsCommitPending(err):
	case o.file != "" && sv.HasMySQLGTIDs():
		o.Executed, err = event.ParseGTIDSet(executed)
	default:
		o.Executed, _, err = s.ExecutedGTIDs(ctx, o.Server, event.GTIDSet{})
	}
	return o, err
}

// has reports whether the server has executed a set.
func (o *Observation) has(set event.GTIDSet) bool {
	if set.IsMariaDB() {
		set = set.LastOfDomains()
	}
	return o.Executed.ContainsSet(set)
}

// comparable reports whether a GTID means the same on both servers.
func (o *Observation) comparable(other *Observation) bool {
	a, b := o.Server, other.Server
	return a.GTIDs && b.GTIDs && a.MariaDB == b.MariaDB && !a.NumbersLocally() && !b.NumbersLocally()
}

// Replicating reports whether the server keeps up with another one.
func (o *Observation) Replicating() bool {
	if o.Replica.LeftGroup() {
		return false
	}
	return o.Replica.Group.Online || o.Server.Galera() && o.Replica.Isolated == "" || slices.ContainsFunc(o.Replica.Channels, source.Channel.Running)
}

// Follows reports whether the server replicates from primary, or may.
func (o *Observation) Follows(primary *Observation) bool {
	return slices.ContainsFunc(o.Replica.Channels, func(c source.Channel) bool {
		return c.Running() && (c.SourceID == primary.Server.ID || c.SourceID == 0)
	})
}

// live reports whether new transactions can reach the server.
func (o *Observation) live() bool {
	return o.Replicating() || !o.Server.ReadOnly() && o.Replica.Isolated == "" && !o.Replica.LeftGroup()
}

// sameEnd reports whether nothing was logged between two observations.
func (o *Observation) sameEnd(earlier *Observation) bool {
	return o.file == earlier.file && o.offset == earlier.offset
}
