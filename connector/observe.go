package connector

import (
	"context"
	"slices"
	"time"

	"github.com/binlogmq/binlogmq/connector/internal/source"
	"github.com/binlogmq/binlogmq/event"
)

// observation is the state of one server at one moment.
type observation struct {
	at       time.Time // before the first query
	address  string
	server   *source.Server
	file     string // with offset, the end of its binlog
	offset   uint64
	executed event.GTIDSet
	replica  source.Replication // the channels that can carry captured tables
}

// observe reads the state of the server sv, to which s is connected.
func (c *Connector) observe(ctx context.Context, s *source.Session, sv *source.Server) (o observation, err error) {
	o.at, o.address = time.Now(), s.Address
	if o.server, err = s.WithReadOnly(ctx, sv); err != nil {
		return o, err
	}
	if o.replica, err = s.Replication(ctx, o.server); err != nil {
		return o, err
	}
	o.replica = o.replica.For(c.tables(o.server))
	if o.file, o.offset, _, err = s.BinlogStatus(ctx, o.server); err != nil && !source.Denied(err) {
		return o, err
	}
	o.executed, _, err = s.ExecutedGTIDs(ctx, o.server, event.GTIDSet{})
	return o, err
}

// has reports whether the server has executed a set.
func (o *observation) has(set event.GTIDSet) bool {
	if set.IsMariaDB() {
		set = set.LastOfDomains()
	}
	return o.executed.ContainsSet(set)
}

// comparable reports whether a GTID means the same on both servers.
func (o *observation) comparable(other *observation) bool {
	a, b := o.server, other.server
	return a.GTIDs && b.GTIDs && a.MariaDB == b.MariaDB && !a.NumbersLocally() && !b.NumbersLocally()
}

// replicating reports whether the server keeps up with another one.
func (o *observation) replicating() bool {
	return o.server.Galera() && o.replica.Isolated == "" || slices.ContainsFunc(o.replica.Channels, source.Channel.Running)
}

// follows reports whether the server replicates from primary, or may.
func (o *observation) follows(primary *observation) bool {
	return slices.ContainsFunc(o.replica.Channels, func(c source.Channel) bool {
		return c.Running() && (c.SourceID == primary.server.ID || c.SourceID == 0)
	})
}

// live reports whether new transactions can reach the server.
func (o *observation) live() bool {
	return o.replicating() || !o.server.ReadOnly() && o.replica.Isolated == ""
}

// sameEnd reports whether nothing was logged between two observations.
func (o *observation) sameEnd(earlier *observation) bool {
	return o.file == earlier.file && o.offset == earlier.offset
}
