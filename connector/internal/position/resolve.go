package position

import (
	"context"
	"fmt"
	"iter"
	"sort"
	"time"

	"github.com/binlogmq/binlogmq/connector/binlog"
	"github.com/binlogmq/binlogmq/connector/internal/diagnose"
	"github.com/binlogmq/binlogmq/connector/internal/dump"
	"github.com/binlogmq/binlogmq/connector/internal/source"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
)

// Resolver finds transaction ends in the binlog of one server.
type Resolver struct {
	*Binlog
	id dump.Identity // for the connections that scan the binlog
}

// Resolver returns a Resolver that scans the binlog as id.
func (b *Binlog) Resolver(id dump.Identity) *Resolver { return &Resolver{b, id} }

// events reads the binlog from the start of a file.
func (r *Resolver) events(ctx context.Context, file string) iter.Seq2[*dump.Step, error] {
	scan := r.scan(event.Position{File: file, Offset: 4, ByFile: !r.sv.GTIDs})
	scan.Identity = r.id
	return r.Dumps.Events(ctx, scan)
}

// Resolve returns the position for at.
func (r *Resolver) Resolve(ctx context.Context, at Start) (event.Position, error) {
	switch at.kind {
	case startGTIDs:
		return r.resolveGTIDs(ctx, at.gtids)
	case startEarliest:
		return r.earliest(ctx)
	case startFile:
		return r.resolveOffset(ctx, at.file, at.offset)
	case startTime:
		return r.resolveTime(ctx, at.time)
	}
	return r.End(ctx)
}

func (r *Resolver) earliest(ctx context.Context) (event.Position, error) {
	pos := event.Position{ServerUUID: r.sv.UUID, Offset: 4, ByFile: !r.sv.GTIDs}
	files, err := r.s.Binlogs(ctx)
	if err != nil {
		return pos, err
	}
	if len(files) == 0 {
		return pos, r.Diag.BinlogDisabled(nil)
	}
	pos.File = files[0].Name
	switch {
	case r.sv.MariaDB:
		pos.GTIDs, err = r.s.MariaGTIDs(ctx, pos.File, pos.Offset)
	case r.sv.GTIDs:
		pos.GTIDs, err = r.s.GTIDVariable(ctx, "gtid_purged")
	}
	return pos, err
}

func (r *Resolver) resolveGTIDs(ctx context.Context, set event.GTIDSet) (event.Position, error) {
	pos := event.Position{GTIDs: set, ServerUUID: r.sv.UUID}
	if set.IsMariaDB() != r.sv.MariaDB {
		return pos, r.invalid("start: GTID set "+set.String()+" is for a different server flavor", "use @@gtid_executed on MySQL and @@gtid_binlog_pos on MariaDB")
	}
	if r.sv.MariaDB {
		return pos, nil
	}
	executed, err := r.s.GTIDVariable(ctx, "gtid_executed")
	if err != nil {
		return pos, err
	}
	if !r.sv.GTIDs && executed.IsEmpty() {
		return pos, r.invalid("start is a GTID set, but gtid_mode is "+r.sv.Vars["gtid_mode"]+" on the source", "use FILE:OFFSET, or enable GTIDs")
	}
	if more := set.Subtract(executed); !more.IsEmpty() {
		return pos, r.invalid("start: the source has not executed transactions "+more.String()+" of the GTID set", "use a subset of its @@gtid_executed")
	}
	purged, err := r.s.GTIDVariable(ctx, "gtid_purged")
	if err != nil {
		return pos, err
	}
	if lost := purged.Subtract(set); !lost.IsEmpty() {
		return pos, r.invalid("start: the source has purged transactions that the GTID set does not contain: "+lost.String(), "use a set that contains its @@gtid_purged")
	}
	return pos, nil
}

// ResolveFile returns the position, with GTIDs, of the transaction end at an offset.
func (r *Resolver) ResolveFile(ctx context.Context, file string, offset uint64) (event.Position, error) {
	pos := event.Position{File: file, Offset: offset, ServerUUID: r.sv.UUID, ByFile: !r.sv.GTIDs}
	files, err := r.s.Binlogs(ctx)
	if err != nil {
		return pos, err
	}
	i := sort.Search(len(files), func(i int) bool { return event.FileNumber(files[i].Name) >= event.FileNumber(file) })
	if i == len(files) || files[i].Name != file || offset > files[i].Size {
		return pos, r.positionNotFound(files, file, offset)
	}
	known := false // the GTIDs before the file
	for step, err := range r.events(ctx, file) {
		if err != nil {
			return pos, err
		}
		known = known || step.IsGTIDHeader() || step.End() != nil
		switch at := &step.After; {
		case !known, at.File == file && at.Offset < offset:
		case at.File == file && at.Offset > offset && !step.IsGTIDHeader():
			return pos, errcode.Edit.Mark(diagnose.WithClass(r.Diag.Fatal(errcode.SourceInvalidPosition, fmt.Sprintf("%s:%d is inside a transaction that ends at %d", file, offset, at.Offset),
				"use a position where a transaction ends", nil), errInsideTransaction))
		default:
			pos.GTIDs = at.GTIDs
			return pos, nil
		}
	}
	return pos, binlog.ErrStreamEnd
}

// invalid reports a mistake in a position that the user has written.
func (r *Resolver) invalid(what, remedy string) error {
	return errcode.Edit.Mark(r.Diag.Fatal(errcode.SourceInvalidPosition, what, remedy, nil))
}

func (r *Resolver) positionNotFound(files []source.BinlogFile, file string, offset uint64) error {
	names := "none"
	if len(files) > 0 {
		names = files[0].Name + " to " + files[len(files)-1].Name
	}
	return r.invalid(fmt.Sprintf("position %s:%d is not in the binlog (available files: %s)", file, offset, names), "use a position from SHOW BINARY LOGS and SHOW BINLOG EVENTS")
}

// resolveTime finds the last transaction end before the first commit at or after t.
func (r *Resolver) resolveTime(ctx context.Context, t time.Time) (event.Position, error) {
	last, err := r.End(ctx)
	if err != nil {
		return last, err
	}
	files, err := r.s.Binlogs(ctx)
	if err != nil {
		return last, err
	}
	var failed error
	// Find the first file created at or after t; the position is in its predecessor.
	i := sort.Search(len(files), func(i int) bool {
		if failed != nil {
			return true
		}
		var header dump.FileHeader
		header, failed = r.readHeader(ctx, files[i].Name)
		return int64(header.Created) >= t.Unix()
	})
	if failed != nil {
		return last, failed
	}
	if i == 0 {
		return r.beforeBinlog(ctx, t)
	}
	for step, err := range r.events(ctx, files[i-1].Name) {
		if err != nil {
			return last, err
		}
		if end := step.End(); end != nil && end.Txn.Time >= t.UnixMicro() {
			return step.Before, nil
		}
		if at := &step.After; at.File == last.File && at.Offset >= last.Offset || event.FileNumber(at.File) > event.FileNumber(last.File) {
			break
		}
	}
	return last, nil
}

// beforeBinlog resolves a time that is not after the creation of the oldest file. That loses
// nothing only if the file is the server's very first, and no transaction precedes it.
func (r *Resolver) beforeBinlog(ctx context.Context, t time.Time) (event.Position, error) {
	first, err := r.earliest(ctx)
	complete := event.FileNumber(first.File) <= 1 && first.GTIDs.IsEmpty()
	if err != nil || complete {
		return first, err
	}
	what := fmt.Sprintf("the source has purged the binlog of %s; its oldest file is %s", t.Format(time.RFC3339), first.File)
	return first, errcode.Edit.Mark(r.Diag.Gone(event.ErrPurged, what, "use a later time, or earliest to accept the gap", nil))
}
