package source

import (
	"context"
	"slices"
	"strings"

	"github.com/binlogmq/binlogmq/internal/tablefilter"
)

// DatabaseFilter is a pair of do-db and ignore-db options. The server consults
// the ignore list only if the do list is empty.
type DatabaseFilter struct{ Do, Ignore []string }

// DatabaseList splits the value of a do-db or ignore-db option.
func (sv *Server) DatabaseList(text string) []string {
	return strings.FieldsFunc(sv.Folded(text), func(r rune) bool { return r == ',' })
}

// Passes reports whether the filter keeps a database.
func (f DatabaseFilter) Passes(database string) bool {
	if len(f.Do) > 0 {
		return slices.Contains(f.Do, database)
	}
	return !slices.Contains(f.Ignore, database)
}

// ExcludesAll reports whether no database that tables can match passes f.
func (f DatabaseFilter) ExcludesAll(tables *tablefilter.Filter) bool {
	if len(f.Do) > 0 {
		return !slices.ContainsFunc(f.Do, tables.MatchSchema)
	}
	names := tables.Schemas()
	return len(names) > 0 && !slices.ContainsFunc(names, f.Passes)
}

// replicationState summarizes the channels through which the source itself
// replicates captured databases.
type replicationState struct {
	Configured bool // such a channel exists
	Applying   bool // one has a running applier
	Stopped    bool // one is not receiving or not applying
}

// ReplicationState inspects the channels that can carry the given tables.
func (s *Session) ReplicationState(ctx context.Context, sv *Server, tables *tablefilter.Filter) (state replicationState, err error) {
	spellings := []string{"SHOW REPLICA STATUS", "SHOW SLAVE STATUS"}
	if sv.MariaDB {
		spellings = []string{"SHOW ALL SLAVES STATUS"}
	}
	r, err := s.QuerySupported(ctx, spellings...)
	if ErrorCode(err) != 0 {
		// MariaDB requires SLAVE MONITOR, but its counter of appliers is public.
		n, err := s.statusCounter(ctx, "Slaves_running")
		return replicationState{Configured: n > 0, Applying: n > 0}, err
	}
	for i := range r.Rows() {
		filter := DatabaseFilter{sv.DatabaseList(r.Named(i, "Replicate_Do_DB")), sv.DatabaseList(r.Named(i, "Replicate_Ignore_DB"))}
		if filter.ExcludesAll(tables) {
			continue
		}
		applying := r.Named(i, "Replica_SQL_Running", "Slave_SQL_Running") == "Yes"
		state.Configured = true
		state.Applying = state.Applying || applying
		state.Stopped = state.Stopped || !applying || r.Named(i, "Replica_IO_Running", "Slave_IO_Running") != "Yes"
	}
	return state, err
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
