package check

import (
	"context"
	"errors"
	"slices"

	"github.com/binlogmq/binlogmq/connector/binlog"
	"github.com/binlogmq/binlogmq/connector/internal/dial"
	"github.com/binlogmq/binlogmq/connector/internal/position"
	"github.com/binlogmq/binlogmq/connector/internal/servers"
	"github.com/binlogmq/binlogmq/connector/internal/source"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
)

// proxyProbes is how many more connections show whether an address leads to one server.
const proxyProbes = 3

// oneServer checks that the address does not spread connections over several servers.
func (k *inspection) oneServer(ctx context.Context) {
	for range proxyProbes {
		s, sv, err := k.Dialer.Until(ctx, k.addr, dial.AnyServer)
		if err != nil {
			return // the first connection works, and the limits have their own check
		}
		if s.Close(); !sv.Is(k.sv) {
			k.warn("make the proxy prefer one server (in HAProxy, mark the others as backup), or list the servers in source.address",
				"the address leads to several servers (%s and %s), so binlogmq must redial until it reaches the one that it reads, and cannot compare them", k.sv.UUID, sv.UUID)
			return
		}
	}
}

// replication checks that the server gets the changes of its own source.
func (k *inspection) replication(ctx context.Context) {
	o, err := k.Servers.Observe(ctx, k.s, k.sv)
	if err != nil {
		return // the other checks report the cause
	}
	k.group(&o)
	const promoted = "; if it was promoted, remove its replication settings"
	switch stopped := o.Replica.Stopped(); {
	case o.Replica.Isolated != "":
		k.problem(Error, errcode.SourceReplicationStopped, "let the node rejoin its cluster", "the Galera node is not part of a working cluster: %s", o.Replica.Isolated)
	case stopped != nil && !o.Replica.Applying() && !k.sv.LogsReplicaUpdates():
		k.warn(k.sv.ReplicaUpdatesRemedy()+promoted, "the source is a stopped replica with %s=OFF: replicated changes will not be in its binlog", k.sv.ReplicaUpdatesVariable())
	case stopped != nil:
		k.warn("restart replication, or read from the primary"+promoted, "the source is a replica that is not replicating: changes on its primary do not arrive")
	}
	if o.Replica.Hidden && (len(o.Replica.Channels) > 0 || k.sv.ReadOnly() || len(k.Servers.Addresses) > 1) {
		k.warn("GRANT SLAVE MONITOR ON *.* TO "+k.Diag.AccountName(),
			"user %s may not see the server's replication: its delay is unknown, and a stopped or filtered channel can go unnoticed", k.User)
	}
	if k.RowQueryLength > 0 && len(o.Replica.Channels) > 0 {
		k.ok("the source is a replica, so messages have their SQL statement only if its primary logs it too; that is not checked")
	}
	if k.sv.NumbersLocally() {
		k.warn("set wsrep_gtid_mode=ON and one wsrep_gtid_domain_id on all nodes, and give each node its own gtid_domain_id",
			"wsrep_gtid_mode is OFF: each Galera node numbers transactions itself, so the stream stops if another node answers")
	}
}

// group reports the state of a member of a replication group.
func (k *inspection) group(o *servers.Observation) {
	g := o.Replica.Group
	switch {
	case g.Online:
		k.ok("the server is an ONLINE member of a replication group with a quorum")
	case o.Replica.LeftGroup():
		severity := Error
		if o.MayStandAlone() || len(k.Servers.Addresses) > 1 {
			severity = Warning
		}
		k.problem(severity, errcode.SourceReplicationStopped, "let it rejoin, or read another member",
			"the server gets no changes from its replication group: %s", g.Problem)
	}
	if g.Hidden {
		k.warn("GRANT SELECT ON "+source.GroupMembers+" TO "+k.Diag.AccountName(),
			"user %s may not see the state of the group's members, so an outage of this one can go unexplained or unnoticed", k.User)
	}
}

// failovers rehearses a failover from the server that would be read to each of the others.
func (c *Checker) failovers(ctx context.Context) []Finding {
	s, sv, err := c.Servers.Connect(ctx)
	if err != nil {
		return nil // each address has reported its error
	}
	defer s.Close()
	end, err := c.Positions.On(s, sv).End(ctx)
	if err == nil {
		end.Fingerprint, err = c.Positions.On(s, sv).Fingerprint(ctx, &end)
	}
	saved := c.Servers.Selector.OrSaved(ctx, event.Position{})
	if f := saved.Fingerprint; f.Since != 0 { // what the stream has not read
		end.Fingerprint.Since, end.Fingerprint.Others = f.Since, f.Others
	}
	if err == nil && len(c.Servers.Addresses) > 1 {
		err = c.Positions.On(s, sv).PredictErrant(ctx, &end, saved)
	}
	return c.eachAddress(func(k *inspection) {
		if err == nil && k.addr != s.Address && k.connect(ctx) == nil && !k.sv.Is(sv) {
			k.failover(ctx, s, sv, end)
		}
	})
}

func (k *inspection) failover(ctx context.Context, from *source.SQLSession, current *source.Server, end event.Position) {
	if k.sv.UUID == current.UUID {
		setting := "server_uuid (delete auto.cnf and restart it)"
		if k.sv.MariaDB {
			setting = "server_id"
		}
		k.problem(Error, errcode.SourceServerIDConflict, "give this server its own "+setting, "this server and %s are both named %s, so a failover would lose the position", from.Address, k.sv.UUID)
		return
	}
	err := k.Positions.On(k.s, k.sv).CanResume(ctx, end)
	if position.IsBehind(err) && k.onlyLags(ctx, from, current, err) {
		err = nil
	}
	if err == nil && k.sv.GTIDs && current.GTIDs && !k.sv.MariaDB {
		k.localTransactions(ctx, from, current, end.Fingerprint.Errant.Copy().Omitted)
	}
	switch stop, permanent := errors.AsType[*binlog.StopError](err); {
	case err == nil:
		k.ok("a failover from %s to this server would work", from.Address)
	case end.ByFile && end.Fingerprint.Last.IsZero():
		k.warn("run check again after a write", "cannot rehearse a failover from %s: the recent binlog has no transaction", from.Address)
	case errcode.CureOf(err) == errcode.Earliest && !k.ColumnRules:
		k.warn("compare its tables with its primary's", "a failover from %s to this server would continue with a drift record: %s", from.Address, stop.Problem)
	case permanent:
		k.warn("fix that, or remove the server from source.address", "a failover from %s to this server would stop: %s", from.Address, stop.Problem)
	default:
		k.warn("run check again", "cannot rehearse a failover from %s: %v", from.Address, err)
	}
}

// onlyLags reports whether replication will deliver what the server lacks. A working replica is
// always a little behind, but it gets another replica's own transactions only from that one.
func (k *inspection) onlyLags(ctx context.Context, from *source.SQLSession, current *source.Server, behind error) bool {
	here, err := k.Servers.Observe(ctx, k.s, k.sv)
	there, otherErr := k.Servers.Observe(ctx, from, current)
	if err != nil || otherErr != nil || !here.Replicating() {
		return false
	}
	follows := slices.ContainsFunc(here.Replica.Channels, func(c source.Channel) bool { return c.SourceID == current.ID })
	return follows || k.Positions.On(from, current).MayReplicate(behind, here.Executed, position.IsReplica(there.Server, there.Replica))
}

// localTransactions warns about errant transactions, which a failover would publish unless they are forgiven.
func (k *inspection) localTransactions(ctx context.Context, from *source.SQLSession, current *source.Server, forgiven event.GTIDSet) {
	here, err := k.Servers.Observe(ctx, k.s, k.sv)
	there, otherErr := k.Servers.Observe(ctx, from, current)
	if extra := here.Executed.Subtract(there.Executed).Subtract(forgiven); err == nil && otherErr == nil && here.Follows(&there) && !extra.IsEmpty() {
		k.warn("make the replica read-only, and compare its tables with its primary's",
			"this replica has transactions that %s lacks, and a failover would publish them: %s", from.Address, extra.String())
	}
}
