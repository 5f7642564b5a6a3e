package connector

import (
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/binlogmq/binlogmq/connector/internal/source"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
)

// reportUnlogged updates Status.Unlogged and logs when it changes. The stream
// keeps running, because other captured tables may be unaffected.
func (c *Connector) reportUnlogged(ctx context.Context, s *source.Session, sv *source.Server) error {
	problems, err := c.findUnlogged(ctx, s, sv)
	if err != nil {
		return err
	}
	var previous error
	current := errors.Join(problems...)
	c.state.update(func(st *Status) { previous, st.Unlogged = st.Unlogged, current })
	switch {
	case current != nil && (previous == nil || previous.Error() != current.Error()):
		c.log.Error("source does not log changes of captured tables", "address", s.Address, "error", current)
	case current == nil && previous != nil:
		c.log.Info("source now logs all captured tables", "address", s.Address, "hint", "publish the missed rows with: binlogmq snapshot start")
	}
	return nil
}

// findUnlogged returns a *StopError for each setting that keeps changes of
// captured tables out of the binlog.
func (c *Connector) findUnlogged(ctx context.Context, s *source.Session, sv *source.Server) (problems []error, err error) {
	if !sv.LogsReplicaUpdates() {
		replica, err := s.Replication(ctx, sv)
		if err != nil {
			return nil, err
		}
		role := "a replica"
		if sv.Galera() {
			role = "a Galera node"
		}
		if sv.Galera() || replica.For(c.tables(sv)).Applying() {
			problems = append(problems, c.diag.fatal(errcode.SourceReplicaNotLogging,
				"the source is "+role+" with "+sv.ReplicaUpdatesVariable()+"=OFF, so replicated changes are not in its binlog", sv.ReplicaUpdatesRemedy(), nil))
		}
	}
	r, err := s.ShowBinlogStatus(ctx, sv)
	if source.Denied(err) {
		return problems, nil // reading by GTID works without this privilege
	}
	if err != nil || r.Rows() == 0 {
		return problems, err
	}
	filter := source.DatabaseFilter{Do: sv.DatabaseList(r.Named(0, "Binlog_Do_DB")), Ignore: sv.DatabaseList(r.Named(0, "Binlog_Ignore_DB"))}
	if len(filter.Do)+len(filter.Ignore) == 0 {
		return problems, nil
	}
	excluded, err := s.CapturedDatabases(ctx, sv, c.tables(sv))
	if err != nil {
		return nil, err
	}
	excluded = slices.DeleteFunc(excluded, filter.Passes)
	if len(excluded) == 0 && filter.ExcludesAll(c.tables(sv)) {
		excluded = c.opt.Tables.Patterns()
	}
	if len(excluded) == 0 {
		return problems, nil
	}
	setting, change := "binlog-ignore-db="+strings.Join(filter.Ignore, ","), "remove these databases from binlog-ignore-db"
	if len(filter.Do) > 0 {
		setting, change = "binlog-do-db="+strings.Join(filter.Do, ","), "add binlog-do-db for each of these databases"
	}
	return append(problems, c.diag.fatal(errcode.SourceBinlogFiltered, setting+" keeps captured databases out of the binlog: "+named(excluded),
		change+" in "+sv.SettingsLocation()+" and restart the server, or exclude them in tables", nil)), nil
}
