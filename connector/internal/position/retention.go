package position

import (
	"context"
	"slices"
	"sort"
	"strconv"
	"time"

	"github.com/binlogmq/binlogmq/connector/internal/dump"
	"github.com/binlogmq/binlogmq/connector/internal/source"
	"github.com/binlogmq/binlogmq/event"
)

// Retention describes how long the source keeps the binlog after a position. A
// manual PURGE BINARY LOGS or a size limit can remove it sooner.
type Retention struct {
	File    string        // the oldest file that is needed; "" if it is purged
	Closed  time.Time     // when the source stopped writing to it; zero for the current file
	Period  time.Duration // how long closed files are kept
	Forever bool          // files do not expire
	Hidden  bool          // a managed service does not reveal Period
}

// Retention returns how long the binlog after pos is kept.
func (b *Binlog) Retention(ctx context.Context, pos event.Position) (Retention, error) {
	s, sv := b.s, b.sv
	r := RetentionPolicy(ctx, s, sv)
	files, err := s.Binlogs(ctx)
	if err != nil || len(files) == 0 {
		return r, err
	}
	if pos.ServerUUID != sv.UUID { // it takes back the omitted transactions that the server has
		pos.GTIDs = pos.GTIDs.Union(pos.Fingerprint.Errant.Copy().Omitted)
		skipped, err := b.errantPurge(ctx, &pos)
		if err != nil {
			return r, err
		}
		pos.GTIDs = pos.GTIDs.Union(skipped)
	}
	i := slices.IndexFunc(files, func(f source.BinlogFile) bool { return f.Name == pos.File && pos.ServerUUID == sv.UUID })
	if i < 0 && pos.GTIDs.IsEmpty() {
		return r, nil
	}
	// A GTID position may name an old file in which nothing is left to read.
	later := files[i+1:]
	needsEarlier := func(n int) bool {
		if err != nil {
			return true
		}
		var header dump.FileHeader
		header, err = b.Dumps.ReadHeader(ctx, s.Address, sv, later[n].Name)
		before := header.Before
		needs := pos.GTIDs.IsEmpty() || sv.MariaDB && pos.GTIDs.Behind(before) || !sv.MariaDB && !pos.GTIDs.ContainsSet(before)
		if needs {
			r.Closed = time.Unix(int64(header.Created), 0)
		}
		return needs
	}
	if len(later) > 0 && !needsEarlier(0) {
		i += 1 + sort.Search(len(later)-1, func(n int) bool { return needsEarlier(n + 1) })
	}
	if i >= 0 {
		r.File = files[i].Name
	}
	return r, err
}

// RetentionPolicy returns the fields of a Retention that apply to every file.
func RetentionPolicy(ctx context.Context, s *source.SQLSession, sv *source.Server) Retention {
	const day = 24 * time.Hour
	days, _ := strconv.ParseFloat(sv.Vars["expire_logs_days"], 64)
	period := time.Duration(days * float64(day))
	if seconds, _ := strconv.ParseInt(sv.Vars["binlog_expire_logs_seconds"], 10, 64); seconds > 0 {
		period = time.Duration(seconds) * time.Second
	}
	switch p := sv.Provider; {
	case p == source.AmazonRDS || p == source.AmazonAurora:
		period, readable := s.RDSRetention(ctx)
		return Retention{Period: period, Hidden: !readable}
	case p == source.AliyunRDS, p == source.CloudSQL && (period == 0 || period >= 7*day):
		return Retention{Hidden: true}
	case p == nil && (period == 0 || sv.Vars["binlog_expire_logs_auto_purge"] == "OFF"):
		return Retention{Forever: true}
	}
	return Retention{Period: period}
}
