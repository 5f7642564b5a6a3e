package source

import (
	"context"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/binlogmq/binlogmq/internal/lib/lists"
	"github.com/binlogmq/binlogmq/internal/lib/tablefilter"
)

// Channel is one stream through which the source itself replicates.
type Channel struct {
	SourceID  uint32 // of the server that it replicates from; 0 if unknown
	Receiving bool
	Applying  bool
	Errno     string        // of the applier; "" if it has not failed
	Delay     time.Duration // negative if unknown
	Filter    ReplicationFilter
}

// Replication describes how a server gets the transactions of others.
type Replication struct {
	Channels []Channel
	// Hidden means that the account may not list the channels, so Channels is a guess
	// from counters.
	Hidden bool
	// Isolated describes why a Galera node is not part of a working cluster, or is "".
	Isolated string
	Group    Group
}

// Replication inspects the server's channels.
func (s *SQLSession) Replication(ctx context.Context, sv *Server) (state Replication, err error) {
	if sv.HasMySQLGTIDs() {
		sv, err = s.Refresh(ctx, sv)
	}
	if err != nil {
		return state, err
	}
	return s.ReplicationOf(ctx, sv)
}

// ReplicationOf is Replication for a server from [SQLSession.Refresh].
func (s *SQLSession) ReplicationOf(ctx context.Context, sv *Server) (state Replication, err error) {
	spellings := []string{"SHOW REPLICA STATUS", "SHOW SLAVE STATUS"}
	if sv.MariaDB {
		spellings = []string{"SHOW ALL SLAVES STATUS"}
	}
	r, err := s.QuerySupported(ctx, spellings...)
	if ErrorCode(err) != 0 {
		state, err = s.guessReplication(ctx, sv)
	}
	for i := range r.Rows() {
		field := func(names ...string) string { return r.Named(i, names...) }
		id, _ := strconv.ParseUint(field("Source_Server_Id", "Master_Server_Id"), 10, 32)
		c := Channel{
			SourceID: uint32(id), Delay: -1, Errno: strings.TrimLeft(field("Last_SQL_Errno"), "0"),
			Receiving: field("Replica_IO_Running", "Slave_IO_Running") == "Yes", Applying: field("Replica_SQL_Running", "Slave_SQL_Running") == "Yes",
			Filter: sv.parseReplicationFilter(func(name string) string { return field(name) }),
		}
		if seconds, err := strconv.ParseInt(field("Seconds_Behind_Source", "Seconds_Behind_Master"), 10, 32); err == nil {
			c.Delay = time.Duration(seconds) * time.Second
		}
		state.Channels = append(state.Channels, c)
	}
	if err == nil && sv.Galera() {
		var status map[string]string
		if status, err = s.globals(ctx, "STATUS", "wsrep_ready", "wsrep_cluster_status"); status["wsrep_ready"] != "ON" {
			state.Isolated = "wsrep_ready is " + status["wsrep_ready"] + " and wsrep_cluster_status is " + status["wsrep_cluster_status"]
		}
	}
	if err == nil {
		state.Group, err = s.group(ctx, sv)
	}
	if state.Group.Online { // members keep an idle channel for when they become the primary
		state.Channels = slices.DeleteFunc(state.Channels, func(c Channel) bool { return !c.Receiving && !c.Applying })
	}
	return state, err
}

// guessReplication serves MariaDB accounts without SLAVE MONITOR. The number of
// appliers, the replica's position and the default channel's filters are public.
func (s *SQLSession) guessReplication(ctx context.Context, sv *Server) (Replication, error) {
	state := Replication{Hidden: true}
	status, err := s.globals(ctx, "STATUS", "slaves_running", "slave_running", "slave_heartbeat_period")
	if err != nil {
		return state, err
	}
	vars, err := s.globals(ctx, "VARIABLES", "gtid_slave_pos", "replicate_do_db", "replicate_ignore_db",
		"replicate_do_table", "replicate_ignore_table", "replicate_wild_do_table", "replicate_wild_ignore_table")
	appliers, _ := strconv.Atoi(status["slaves_running"])
	// Only a configured default channel has a heartbeat period, and Slave_running is about that channel.
	period, _ := strconv.ParseFloat(status["slave_heartbeat_period"], 64)
	if appliers > 0 || period > 0 && vars["gtid_slave_pos"] != "" {
		state.Channels = []Channel{{
			Applying: appliers > 0, Receiving: status["slave_running"] == "ON" || period == 0, Delay: -1,
			Filter: sv.parseReplicationFilter(func(name string) string { return vars[strings.ToLower(name)] }),
		}}
	}
	return state, err
}

// For returns the channels that can carry the given tables.
func (r Replication) For(tables *tablefilter.Filter) Replication {
	r.Channels = slices.DeleteFunc(slices.Clone(r.Channels), func(c Channel) bool { return c.Filter.Databases.ExcludesAll(tables) })
	return r
}

// LeftGroup reports whether the server gets nothing from its group, and has not become an
// ordinary replica instead.
func (r Replication) LeftGroup() bool {
	replica := r.Group.Stopped && slices.ContainsFunc(r.Channels, Channel.Running)
	return r.Group.Problem != "" && !replica
}

// Applying reports whether a channel has a running applier.
func (r Replication) Applying() bool {
	return slices.ContainsFunc(r.Channels, func(c Channel) bool { return c.Applying })
}

// Running reports whether c receives and applies transactions.
func (c Channel) Running() bool { return c.Applying && c.Receiving }

// Stopped returns the first channel that is not running, or nil.
func (r Replication) Stopped() *Channel {
	return lists.Find(r.Channels, func(c Channel) bool { return !c.Running() })
}

// Delay returns the largest known delay of a channel.
func (r Replication) Delay() (delay time.Duration, known bool) {
	for _, c := range r.Channels {
		delay, known = max(delay, c.Delay), known || c.Delay >= 0
	}
	return delay, known
}

// HasFilters reports whether every channel has a filter.
func (r Replication) HasFilters() bool {
	return len(r.Channels) > 0 && !slices.ContainsFunc(r.Channels, func(c Channel) bool { return c.Filter.text == "" })
}

// Filters describes the filters of the running appliers.
func (r Replication) Filters() (text string) {
	for _, c := range r.Channels {
		if c.Applying {
			text += c.Filter.text
		}
	}
	return text
}

// Applies reports whether a channel applies the row changes of a table.
func (r Replication) Applies(schema, table string) bool {
	return slices.ContainsFunc(r.Channels, func(c Channel) bool { return c.Filter.applies(schema, table) })
}

// ReplicaUpdatesVariable returns this version's name for log_replica_updates.
func (sv *Server) ReplicaUpdatesVariable() string {
	if sv.Vars["log_replica_updates"] != "" {
		return "log_replica_updates"
	}
	return "log_slave_updates"
}

// LogsReplicaUpdates reports whether replicated changes reach the binlog.
func (sv *Server) LogsReplicaUpdates() bool { return sv.Vars[sv.ReplicaUpdatesVariable()] != "OFF" }

// KeepsCommitOrder reports whether the server, as a replica, logs transactions in the
// order of its source.
func (sv *Server) KeepsCommitOrder() bool {
	v := sv.Vars
	workers, _ := strconv.Atoi(v["replica_parallel_workers"])
	legacy, _ := strconv.Atoi(v["slave_parallel_workers"])
	return max(workers, legacy) <= 1 || v["replica_preserve_commit_order"] == "ON" || v["slave_preserve_commit_order"] == "ON"
}

// ReadOnly reports whether the server refuses the writes of applications.
func (sv *Server) ReadOnly() bool {
	return sv.Vars["read_only"] != "" && sv.Vars["read_only"] != "OFF" || sv.Vars["innodb_read_only"] == "ON"
}

// Galera reports whether the server is a node of a Galera cluster.
func (sv *Server) Galera() bool { return sv.Vars["wsrep_on"] == "ON" }

// NumbersLocally reports whether the server gives replicated transactions GTIDs of
// its own, so that they mean nothing on other servers.
func (sv *Server) NumbersLocally() bool { return sv.Galera() && sv.Vars["wsrep_gtid_mode"] == "OFF" }

// WasNamed reports whether a saved server name may refer to sv. Before release 0.3,
// Galera nodes had only their server ID.
func (sv *Server) WasNamed(name string) bool {
	return name == sv.UUID || sv.MariaDB && name == sv.Vars["server_id"]
}
