package servers

import (
	"context"
	"slices"
	"strings"

	"github.com/binlogmq/binlogmq/connector/internal/diagnose"
	"github.com/binlogmq/binlogmq/connector/internal/source"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
)

// FindUnlogged returns a *binlog.StopError for each setting that keeps changes of
// captured tables out of the binlog.
func (l *List) FindUnlogged(ctx context.Context, s *source.SQLSession, sv *source.Server) (problems []error, err error) {
	if !sv.LogsReplicaUpdates() {
		replica, err := s.Replication(ctx, sv)
		if err != nil {
			return nil, err
		}
		role := "a replica"
		if sv.Galera() {
			role = "a Galera node"
		}
		if sv.Galera() || replica.For(l.tables(sv)).Applying() {
			problems = append(problems, l.Diag.Fatal(errcode.SourceReplicaNotLogging,
				"the source is "+role+" with "+sv.ReplicaUpdatesVariable()+"=OFF, so replicated changes are not in its binlog", sv.ReplicaUpdatesRemedy(), nil))
		}
	}
	if s.LogsAllDatabases {
		return problems, nil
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
		s.LogsAllDatabases = true
		return problems, nil
	}
	excluded, err := s.CapturedDatabases(ctx, sv, l.tables(sv))
	if err != nil {
		return nil, err
	}
	excluded = slices.DeleteFunc(excluded, filter.Passes)
	if len(excluded) == 0 && filter.ExcludesAll(l.tables(sv)) {
		excluded = l.Tables.Patterns()
	}
	if len(excluded) == 0 {
		return problems, nil
	}
	setting, change := "binlog-ignore-db="+strings.Join(filter.Ignore, ","), "remove these databases from binlog-ignore-db"
	if len(filter.Do) > 0 {
		setting, change = "binlog-do-db="+strings.Join(filter.Do, ","), "add binlog-do-db for each of these databases"
	}
	return append(problems, l.Diag.Fatal(errcode.SourceBinlogFiltered, setting+" keeps captured databases out of the binlog: "+diagnose.Names(excluded),
		change+" in "+sv.SettingsLocation()+" and restart the server, or exclude them in tables", nil)), nil
}
