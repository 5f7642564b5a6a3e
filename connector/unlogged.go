package connector

import (
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/binlogmq/binlogmq/internal/errcode"
	"github.com/binlogmq/binlogmq/internal/tablefilter"
)

// reportUnlogged updates Status.Unlogged and logs when it changes. The stream
// keeps running, because other captured tables may be unaffected.
func (c *Connector) reportUnlogged(ctx context.Context, s *session, sv *server) error {
	problems, err := c.findUnlogged(ctx, s, sv)
	if err != nil {
		return err
	}
	var previous error
	current := errors.Join(problems...)
	c.state.update(func(st *Status) { previous, st.Unlogged = st.Unlogged, current })
	switch {
	case current != nil && (previous == nil || previous.Error() != current.Error()):
		c.log.Error("source does not log changes of captured tables", "address", s.addr, "error", current)
	case current == nil && previous != nil:
		c.log.Info("source now logs all captured tables", "address", s.addr, "hint", "publish the missed rows with: binlogmq snapshot start")
	}
	return nil
}

// findUnlogged returns a *StopError for each setting that keeps changes of
// captured tables out of the binlog.
func (c *Connector) findUnlogged(ctx context.Context, s *session, sv *server) (problems []error, err error) {
	if !sv.logsReplicaUpdates() {
		replica, err := s.replicationState(ctx, sv, c.tables(sv))
		if err != nil {
			return nil, err
		}
		if replica.applying {
			problems = append(problems, c.fatal(errcode.SourceReplicaNotLogging,
				"the source is a replica with "+sv.replicaUpdatesVariable()+"=OFF, so replicated changes are not in its binlog", sv.replicaUpdatesRemedy(), nil))
		}
	}
	r, err := s.showBinlogStatus(ctx, sv)
	if denied(err) {
		return problems, nil // reading by GTID works without this privilege
	}
	if err != nil || r.rows() == 0 {
		return problems, err
	}
	filter := databaseFilter{sv.databaseList(r.named(0, "Binlog_Do_DB")), sv.databaseList(r.named(0, "Binlog_Ignore_DB"))}
	if len(filter.do)+len(filter.ignore) == 0 {
		return problems, nil
	}
	excluded, err := s.capturedDatabases(ctx, sv, c.tables(sv))
	if err != nil {
		return nil, err
	}
	excluded = slices.DeleteFunc(excluded, filter.passes)
	if len(excluded) == 0 && filter.excludesAll(c.tables(sv)) {
		excluded = c.opt.Tables.Patterns()
	}
	if len(excluded) == 0 {
		return problems, nil
	}
	setting, change := "binlog-ignore-db="+strings.Join(filter.ignore, ","), "remove these databases from binlog-ignore-db"
	if len(filter.do) > 0 {
		setting, change = "binlog-do-db="+strings.Join(filter.do, ","), "add binlog-do-db for each of these databases"
	}
	return append(problems, c.fatal(errcode.SourceBinlogFiltered, setting+" keeps captured databases out of the binlog: "+named(excluded),
		change+" in "+sv.settingsLocation()+" and restart the server, or exclude them in tables", nil)), nil
}

// capturedDatabases returns the captured databases that exist or that a pattern
// names without wildcards.
func (s *session) capturedDatabases(ctx context.Context, sv *server, tables *tablefilter.Filter) (names []string, err error) {
	add := func(name string) bool {
		if name != "" && tables.MatchSchema(name) {
			names = append(names, sv.folded(name))
		}
		return true
	}
	for _, r := range tables.Ranges() {
		name, _ := r.Names()
		add(name)
	}
	err = s.each(ctx, "SHOW DATABASES", add)
	slices.Sort(names)
	return slices.Compact(names), err
}

// databaseFilter is a pair of do-db and ignore-db options. The server consults
// the ignore list only if the do list is empty.
type databaseFilter struct{ do, ignore []string }

// databaseList splits the value of a do-db or ignore-db option.
func (sv *server) databaseList(text string) []string {
	return strings.FieldsFunc(sv.folded(text), func(r rune) bool { return r == ',' })
}

// passes reports whether the filter keeps a database.
func (f databaseFilter) passes(database string) bool {
	if len(f.do) > 0 {
		return slices.Contains(f.do, database)
	}
	return !slices.Contains(f.ignore, database)
}

// excludesAll reports whether no database that tables can match passes f.
func (f databaseFilter) excludesAll(tables *tablefilter.Filter) bool {
	if len(f.do) > 0 {
		return !slices.ContainsFunc(f.do, tables.MatchSchema)
	}
	names := tables.Schemas()
	return len(names) > 0 && !slices.ContainsFunc(names, f.passes)
}

// replicationState summarizes the channels through which the source itself
// replicates captured databases.
type replicationState struct {
	configured bool // such a channel exists
	applying   bool // one has a running applier
	stopped    bool // one is not receiving or not applying
}

// replicationState inspects the channels that can carry the given tables.
func (s *session) replicationState(ctx context.Context, sv *server, tables *tablefilter.Filter) (state replicationState, err error) {
	spellings := []string{"SHOW REPLICA STATUS", "SHOW SLAVE STATUS"}
	if sv.mariaDB {
		spellings = []string{"SHOW ALL SLAVES STATUS"}
	}
	r, err := s.querySupported(ctx, spellings...)
	if serverCode(err) != 0 {
		// MariaDB requires SLAVE MONITOR, but its counter of appliers is public.
		n, err := s.statusCounter(ctx, "Slaves_running")
		return replicationState{configured: n > 0, applying: n > 0}, err
	}
	for i := range r.rows() {
		filter := databaseFilter{sv.databaseList(r.named(i, "Replicate_Do_DB")), sv.databaseList(r.named(i, "Replicate_Ignore_DB"))}
		if filter.excludesAll(tables) {
			continue
		}
		applying := r.named(i, "Replica_SQL_Running", "Slave_SQL_Running") == "Yes"
		state.configured = true
		state.applying = state.applying || applying
		state.stopped = state.stopped || !applying || r.named(i, "Replica_IO_Running", "Slave_IO_Running") != "Yes"
	}
	return state, err
}

// replicaUpdatesVariable returns this version's name for log_replica_updates.
func (sv *server) replicaUpdatesVariable() string {
	if sv.vars["log_replica_updates"] != "" {
		return "log_replica_updates"
	}
	return "log_slave_updates"
}

// logsReplicaUpdates reports whether replicated changes reach the binlog.
func (sv *server) logsReplicaUpdates() bool { return sv.vars[sv.replicaUpdatesVariable()] != "OFF" }

// replicaUpdatesRemedy describes how to log replicated changes.
func (sv *server) replicaUpdatesRemedy() string {
	return "set " + sv.replicaUpdatesVariable() + "=ON in " + sv.settingsLocation() + " and restart the server, or read from its primary"
}
