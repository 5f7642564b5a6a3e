package connector

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/binlogmq/binlogmq/connector/binlog"
	"github.com/binlogmq/binlogmq/connector/internal/source"
	"github.com/binlogmq/binlogmq/event"
)

// How much binlog is searched for the last transaction before a new position. Until
// the next one is read, only a failover without GTIDs depends on it.
const (
	searchForStamp         = 4 << 20
	searchForFailoverStamp = 256 << 20
)

// Fingerprint returns pos with its fingerprint, as far as the source provides it now.
func (c *Connector) Fingerprint(ctx context.Context, pos event.Position) event.Position {
	s, sv, err := c.connect(ctx)
	if err == nil {
		defer s.Close()
		pos.Fingerprint, err = (&positionChecker{c, s, sv}).fingerprint(ctx, &pos)
	}
	if err != nil && ctx.Err() == nil {
		c.log.Debug("cannot read the fingerprint of a position", "error", err)
	}
	return pos
}

func (p *positionChecker) fingerprint(ctx context.Context, pos *event.Position) (f event.Fingerprint, err error) {
	files, err := p.s.Binlogs(ctx)
	i := slices.IndexFunc(files, func(f source.BinlogFile) bool { return f.Name == pos.File })
	if i < 0 || pos.ServerUUID != p.sv.UUID {
		return f, err
	}
	header, err := p.c.readHeader(ctx, p.s.Address, p.sv, pos.File)
	budget := uint64(searchForStamp)
	if pos.ByFile && len(p.c.opt.Addresses) > 1 {
		budget = searchForFailoverStamp
	}
	for files[i].Size = pos.Offset; err == nil && f.Last.IsZero() && i >= 0 && files[i].Size <= budget; i-- {
		budget -= min(budget, max(files[i].Size, searchForStamp/4)) // each file also costs a connection
		at := event.Position{File: files[i].Name, Offset: 4, ByFile: pos.ByFile}
		err = p.c.walk(ctx, p.s.Address, p.sv, at, func(s *walkStep) bool {
			file, offset := s.machine.Position()
			inside := file == files[i].Name && offset <= files[i].Size
			if end := s.end(); end != nil && inside {
				at.Advance(end)
			}
			return inside && offset < files[i].Size
		})
		if err == nil {
			f.Last = at.Fingerprint.Last
		}
	}
	if f.File, f.Offset, f.Created = pos.File, pos.Offset, header.created; pos.ByFile {
		f.Since, f.Last.Reordered = f.Last.Commit, f.Last.ServerID != p.sv.ID && !f.Last.IsZero() && !p.sv.KeepsCommitOrder()
	}
	return f, err
}

// dropStaleFingerprint serves programs that move a position without [event.Position.Advance].
func dropStaleFingerprint(pos *event.Position) {
	if f := &pos.Fingerprint; f.File != pos.File || f.Offset != pos.Offset {
		*f = event.Fingerprint{}
	}
}

// compareFiles compares the fingerprint with the files that it names. difference is
// "" if they agree or are purged. proven means that the last transaction is there.
func (p *positionChecker) compareFiles(ctx context.Context, pos *event.Position, files []source.BinlogFile) (proven bool, difference string, err error) {
	want := pos.Fingerprint.Last
	size := source.SizeOf(files, want.File)
	if size > 0 && want.Start >= size {
		return false, fmt.Sprintf("%s has %d bytes", want.File, size), nil
	}
	if was := pos.Fingerprint.Created; was != 0 && source.SizeOf(files, pos.File) > 0 {
		header, err := p.c.readHeader(ctx, p.s.Address, p.sv, pos.File)
		if err != nil {
			return false, "", withoutServerError(err)
		}
		if header.created != was {
			return false, fmt.Sprintf("the file was created at %s, not at %s", unixTime(header.created), unixTime(was)), nil
		}
	}
	if size == 0 || want.Start > math.MaxUint32 { // the limit of the dump command
		return false, "", nil
	}
	found, err := p.stampAt(ctx, want.File, want.Start)
	if errors.Is(err, binlog.ErrMalformed) { // it may have been corrupted in transit
		found, err = p.stampAt(ctx, want.File, want.Start)
	}
	if noEventThere(err) || !found.IsZero() && (found.File != want.File || found.Start != want.Start || found.Sum != want.Sum || found.Began != want.Began || found.Origin != want.Origin) {
		return false, fmt.Sprintf("it has another transaction at %s:%d", want.File, want.Start), nil
	}
	return !found.IsZero(), "", withoutServerError(err)
}

// stampAt returns the stamp of the first transaction from an offset on.
func (p *positionChecker) stampAt(ctx context.Context, file string, offset uint64) (found event.Stamp, err error) {
	err = p.c.walk(ctx, p.s.Address, p.sv, event.Position{File: file, Offset: offset}, func(s *walkStep) bool {
		if found = s.machine.Stamp(); s.end() != nil {
			found = s.end().Txn.Stamp()
		}
		return found.IsZero() && s.end() == nil
	})
	return found, err
}

// noEventThere reports whether a dump has failed because it began inside an event. The
// server notices that only if the bytes there are no plausible header.
func noEventThere(err error) bool {
	if refusal, ok := errors.AsType[*binlog.ServerError](err); ok {
		return refusal.Code == errMasterFatal && slices.ContainsFunc([]string{"bogus data", "max_allowed_packet", "truncated in the middle", "failed crc"},
			func(text string) bool { return strings.Contains(refusal.Message, text) })
	}
	_, tooLarge := errors.AsType[*binlog.TooLargeError](err)
	return tooLarge || errors.Is(err, binlog.ErrMalformed)
}

func unixTime(seconds uint32) string { return time.Unix(int64(seconds), 0).UTC().Format(time.RFC3339) }

// checkGTID verifies that the last GTID of a position from another server names the
// same transaction here. One that cannot be read proves nothing.
func (p *positionChecker) checkGTID(ctx context.Context, pos *event.Position) error {
	if pos.ServerUUID == p.sv.UUID && pos.Fingerprint.Last.File != "" || pos.GTIDs.IsEmpty() {
		return nil
	}
	if p.sv.NumbersLocally() && pos.ServerUUID != "" && !p.sv.WasNamed(pos.ServerUUID) {
		if same, err := p.hasSameFiles(ctx, pos); same || err != nil {
			return err
		}
		return p.c.diag.gone(event.ErrNoPosition, "the position is from Galera node "+pos.ServerUUID+", and with wsrep_gtid_mode=OFF its GTIDs name other transactions on node "+p.sv.UUID,
			"bring the first node back; to allow failovers, set wsrep_gtid_mode=ON on all nodes; to continue on this node, "+verifyAndMove, nil)
	}
	want := pos.Fingerprint.Last
	if want.GTID.IsZero() || want.GTID.IsMariaDB() != p.sv.MariaDB {
		return nil
	}
	found, err := p.findGTID(ctx, want.GTID)
	if err != nil || found.IsZero() || found.Same(want) {
		return withoutServerError(err)
	}
	return p.c.diag.gone(event.ErrNoPosition, fmt.Sprintf("GTID %s names a transaction of %s on server %s, but the one that was read is of %s",
		want.GTID, unixTime(found.Began), p.sv.UUID, unixTime(want.Began)), resetRemedy, nil)
}

// hasSameFiles reports whether the server has the very binlog that was read, as a
// renamed server or a copy of its disk does.
func (p *positionChecker) hasSameFiles(ctx context.Context, pos *event.Position) (bool, error) {
	files, err := p.s.Binlogs(ctx)
	if err != nil || pos.Fingerprint.Created == 0 || source.SizeOf(files, pos.File) < max(pos.Offset, 1) {
		return false, err
	}
	proven, _, err := p.compareFiles(ctx, pos, files)
	return proven, err
}

// findGTID returns the stamp of a transaction, or zero if the binlog lacks it.
func (p *positionChecker) findGTID(ctx context.Context, g event.GTID) (found event.Stamp, err error) {
	var from event.Position
	if !p.sv.MariaDB { // the server can search by itself
		var only event.GTIDSet
		only.Add(g)
		executed, err := p.s.GTIDVariable(ctx, "gtid_executed")
		if err != nil || !executed.Contains(g) {
			return found, err
		}
		from.GTIDs = executed.Subtract(only)
	}
	if from.GTIDs.IsEmpty() {
		if from.File, err = p.fileOf(ctx, g); from.File == "" {
			return found, err
		}
		from.Offset = 4
	}
	err = p.c.walk(ctx, p.s.Address, p.sv, from, func(s *walkStep) bool {
		stamp, end := s.machine.Stamp(), s.end()
		if end != nil {
			stamp = end.Txn.Stamp()
		}
		if stamp.GTID == g {
			found = stamp
		}
		return found.IsZero() && (end == nil || end.Txn.GTID != g)
	})
	return found, err
}

// fileOf returns the newest file that does not begin after a transaction, or "".
func (p *positionChecker) fileOf(ctx context.Context, g event.GTID) (string, error) {
	files, err := p.s.Binlogs(ctx)
	for _, file := range slices.Backward(files) {
		header, err := p.c.readHeader(ctx, p.s.Address, p.sv, file.Name)
		if err != nil {
			return "", err
		}
		if !header.before.Contains(g) {
			return file.Name, nil
		}
	}
	return "", err
}
