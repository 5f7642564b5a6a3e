package connector

import (
	"context"
	"fmt"
	"sort"
	"time"

	"github.com/binlogmq/binlogmq/connector/internal/source"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/errcode"
)

// resolve makes one attempt to find the binlog position for at.
func (c *Connector) resolve(ctx context.Context, at startAt, id identity) (event.Position, error) {
	s, sv, err := c.connect(ctx)
	if err != nil {
		return event.Position{}, err
	}
	defer s.Close()
	switch at.kind {
	case startGTIDs:
		return c.resolveGTIDs(ctx, s, sv, at.gtids)
	case startEarliest:
		return c.earliest(ctx, s, sv)
	case startFile:
		return c.resolveOffset(ctx, s, sv, id, at.file, at.offset)
	case startTime:
		return c.resolveTime(ctx, s, sv, id, at.time)
	}
	return c.latest(ctx, s, sv)
}

func (c *Connector) latest(ctx context.Context, s *source.Session, sv *source.Server) (event.Position, error) {
	pos := event.Position{ServerUUID: sv.UUID, ByFile: !sv.GTIDs}
	file, offset, executed, err := s.BinlogStatus(ctx, sv)
	if err != nil {
		return pos, err
	}
	if file == "" {
		return pos, c.binlogDisabled(nil)
	}
	pos.File, pos.Offset = file, offset
	switch {
	case sv.MariaDB:
		pos.GTIDs, err = s.MariaGTIDs(ctx, file, offset)
	case sv.GTIDs:
		pos.GTIDs, err = event.ParseGTIDSet(executed)
	}
	return pos, err
}

func (c *Connector) earliest(ctx context.Context, s *source.Session, sv *source.Server) (event.Position, error) {
	pos := event.Position{ServerUUID: sv.UUID, Offset: 4, ByFile: !sv.GTIDs}
	files, err := s.Binlogs(ctx)
	if err != nil {
		return pos, err
	}
	if len(files) == 0 {
		return pos, c.binlogDisabled(nil)
	}
	pos.File = files[0].Name
	switch {
	case sv.MariaDB:
		pos.GTIDs, err = s.MariaGTIDs(ctx, pos.File, pos.Offset)
	case sv.GTIDs:
		pos.GTIDs, err = s.GTIDVariable(ctx, "gtid_purged")
	}
	return pos, err
}

func (c *Connector) resolveGTIDs(ctx context.Context, s *source.Session, sv *source.Server, set event.GTIDSet) (event.Position, error) {
	pos := event.Position{GTIDs: set, ServerUUID: sv.UUID}
	if set.IsMariaDB() != sv.MariaDB {
		return pos, c.fatal(errcode.SourceInvalidPosition, "start: GTID set "+set.String()+" is for a different server flavor", "use @@gtid_executed on MySQL and @@gtid_binlog_pos on MariaDB", nil)
	}
	if sv.MariaDB {
		return pos, nil
	}
	if !sv.GTIDs {
		return pos, c.fatal(errcode.SourceInvalidPosition, "start is a GTID set, but gtid_mode is "+sv.Vars["gtid_mode"]+" on the source", "use FILE:OFFSET, or enable GTIDs", nil)
	}
	executed, err := s.GTIDVariable(ctx, "gtid_executed")
	if err != nil {
		return pos, err
	}
	if more := set.Subtract(executed); !more.IsEmpty() {
		return pos, c.fatal(errcode.SourceInvalidPosition, "start: the source has not executed transactions "+more.String()+" of the GTID set", "use a subset of its @@gtid_executed", nil)
	}
	purged, err := s.GTIDVariable(ctx, "gtid_purged")
	if err != nil {
		return pos, err
	}
	if lost := purged.Subtract(set); !lost.IsEmpty() {
		return pos, c.fatal(errcode.SourceInvalidPosition, "start: the source has purged transactions that the GTID set does not contain: "+lost.String(), "use a set that contains its @@gtid_purged", nil)
	}
	return pos, nil
}

// gtidsAt returns the GTIDs up to a transaction end.
func (c *Connector) gtidsAt(ctx context.Context, s *source.Session, sv *source.Server, id identity, file string, offset uint64) (event.GTIDSet, error) {
	pos, err := c.resolveFile(ctx, s, sv, id, file, offset)
	return pos.GTIDs, err
}

func (c *Connector) resolveFile(ctx context.Context, s *source.Session, sv *source.Server, id identity, file string, offset uint64) (event.Position, error) {
	pos := event.Position{File: file, Offset: offset, ServerUUID: sv.UUID, ByFile: !sv.GTIDs}
	files, err := s.Binlogs(ctx)
	if err != nil {
		return pos, err
	}
	i := sort.Search(len(files), func(i int) bool { return event.FileNumber(files[i].Name) >= event.FileNumber(file) })
	if i == len(files) || files[i].Name != file || offset > files[i].Size {
		return pos, c.positionNotFound(files, file, offset)
	}
	k, err := c.scan(ctx, s.Address, sv, id, file)
	if err != nil {
		return pos, err
	}
	defer k.close()
	for {
		if _, err := k.next(file, offset); err != nil {
			return pos, err
		}
		at, o := k.m.Position()
		switch {
		case at == file && o < offset:
			continue
		case at == file && o > offset && k.end != nil:
			return pos, &classified{c.fatal(errcode.SourceInvalidPosition, fmt.Sprintf("%s:%d is inside a transaction that ends at %d", file, offset, o),
				"use a position where a transaction ends", nil), errInsideTransaction}
		}
		break
	}
	if sv.GTIDs {
		pos.GTIDs = k.gtids.Clone()
	}
	return pos, nil
}

func (c *Connector) positionNotFound(files []source.BinlogFile, file string, offset uint64) error {
	names := "none"
	if len(files) > 0 {
		names = files[0].Name + " to " + files[len(files)-1].Name
	}
	return c.fatal(errcode.SourceInvalidPosition, fmt.Sprintf("position %s:%d is not in the binlog (available files: %s)", file, offset, names), "use a position from SHOW BINARY LOGS and SHOW BINLOG EVENTS", nil)
}

// resolveTime finds the last transaction end before the first commit at or after t.
func (c *Connector) resolveTime(ctx context.Context, s *source.Session, sv *source.Server, id identity, t time.Time) (event.Position, error) {
	last, err := c.latest(ctx, s, sv)
	if err != nil {
		return last, err
	}
	files, err := s.Binlogs(ctx)
	if err != nil {
		return last, err
	}
	var failed error
	// Find the first file created at or after t; the position is in its predecessor.
	i := sort.Search(len(files), func(i int) bool {
		if failed != nil {
			return true
		}
		k, err := c.scan(ctx, s.Address, sv, id, files[i].Name)
		if err != nil {
			failed = err
			return true
		}
		defer k.close()
		if _, err := k.next("", 0); err != nil {
			failed = err
		}
		return int64(k.began) >= t.Unix()
	})
	if failed != nil {
		return last, failed
	}
	if i == 0 {
		c.log.Warn("start time precedes the binlog; starting at its beginning", "start", t)
		return c.earliest(ctx, s, sv)
	}
	k, err := c.scan(ctx, s.Address, sv, id, files[i-1].Name)
	if err != nil {
		return last, err
	}
	defer k.close()
	pos := event.Position{File: files[i-1].Name, Offset: 4, ServerUUID: sv.UUID, ByFile: !sv.GTIDs}
	for {
		if file, o := k.m.Position(); file == last.File && o >= last.Offset || event.FileNumber(file) > event.FileNumber(last.File) {
			return last, nil
		}
		e, err := k.next(last.File, last.Offset)
		if err != nil {
			return pos, err
		}
		if e != nil && e.Txn.Time >= t.UnixMicro() {
			return pos, nil
		}
		pos.File, pos.Offset = k.m.Position()
		if sv.GTIDs {
			pos.GTIDs = k.gtids.Clone()
		}
	}
}
