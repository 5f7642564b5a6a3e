package position

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/binlogmq/binlogmq/connector/binlog"
	"github.com/binlogmq/binlogmq/connector/internal/diagnose"
	"github.com/binlogmq/binlogmq/connector/internal/remedy"
	"github.com/binlogmq/binlogmq/connector/internal/source"
	"github.com/binlogmq/binlogmq/event"
)

// How much binlog is searched for the last transaction before a new position. Until
// the next one is read, only a failover without GTIDs depends on it.
const (
	searchForStamp         = 4 << 20
	searchForFailoverStamp = 256 << 20
)

// Fingerprint returns the fingerprint of a position of this server.
func (b *Binlog) Fingerprint(ctx context.Context, pos *event.Position) (event.Fingerprint, error) {
	return b.fingerprint(ctx, pos, event.GTIDSet{})
}

// fingerprint stamps the last transaction that is not ignored.
func (b *Binlog) fingerprint(ctx context.Context, pos *event.Position, ignored event.GTIDSet) (f event.Fingerprint, err error) {
	files, err := b.s.Binlogs(ctx)
	i := slices.IndexFunc(files, func(f source.BinlogFile) bool { return f.Name == pos.File })
	if i < 0 || pos.ServerUUID != b.sv.UUID {
		return f, err
	}
	header, err := b.readHeader(ctx, pos.File)
	budget := uint64(searchForStamp)
	if pos.ByFile && b.Failover {
		budget = searchForFailoverStamp
	}
	done := false
	for files[i].Size = pos.Offset; err == nil && !done && i >= 0 && files[i].Size <= budget; i-- {
		budget -= min(budget, max(files[i].Size, searchForStamp/4)) // each file also costs a connection
		var found fileStamps
		found, err = b.stampsOf(ctx, files[i], pos.ByFile, ignored)
		f.Last = cmp.Or(f.Last, found.last)
		done = !f.Last.IsZero()
		if pos.ByFile && f.Last.Commit != 0 && b.sv.KeepsCommitOrder() {
			f.Captured = cmp.Or(found.captured.Origin, found.first.Origin, f.Captured)
			done = !found.captured.IsZero()
		}
	}
	if f.File, f.Offset, f.Created = pos.File, pos.Offset, header.Created; pos.ByFile {
		f.Since, f.Last.Reordered = f.Last.Commit, f.Last.ServerID != b.sv.ID && !f.Last.IsZero() && !b.sv.KeepsCommitOrder()
	}
	return f, err
}

// fileStamps names transactions of one file.
type fileStamps struct {
	first, last event.Stamp
	captured    event.Stamp // the last that may have changed a captured table
}

// stampsOf reads a file up to the given size.
func (b *Binlog) stampsOf(ctx context.Context, file source.BinlogFile, byFile bool, ignored event.GTIDSet) (found fileStamps, err error) {
	scan := b.scan(event.Position{File: file.Name, Offset: 4, ByFile: byFile})
	changes := changeWatch{tables: b.captured()}
	for step, err := range b.Dumps.Events(ctx, scan) {
		if err != nil {
			return fileStamps{}, err
		}
		name, offset := step.Machine.Position()
		if name != file.Name || offset > file.Size {
			break
		}
		if t, captured := changes.ended(step); !t.IsZero() && (t.GTID.IsZero() || !ignored.Contains(t.GTID)) {
			found.first, found.last = cmp.Or(found.first, t), t
			if captured {
				found.captured = t
			}
		}
		if offset == file.Size {
			break
		}
	}
	return found, nil
}

// DropStaleFingerprint serves programs that move a position without [event.Position.Advance].
func DropStaleFingerprint(pos *event.Position) {
	if f := &pos.Fingerprint; f.File != pos.File || f.Offset != pos.Offset {
		*f = event.Fingerprint{Errant: f.Errant}
	}
}

// compareFiles compares the fingerprint with the files that it names. difference is
// "" if they agree or are purged. proven means that the last transaction is there.
func (b *Binlog) compareFiles(ctx context.Context, pos *event.Position, files []source.BinlogFile) (proven bool, difference string, err error) {
	want := pos.Fingerprint.Last
	size := source.SizeOf(files, want.File)
	if size > 0 && want.Start >= size {
		return false, fmt.Sprintf("%s has %d bytes", want.File, size), nil
	}
	if was := pos.Fingerprint.Created; was != 0 && source.SizeOf(files, pos.File) > 0 {
		header, err := b.readHeader(ctx, pos.File)
		if err != nil {
			return false, "", withoutServerError(err)
		}
		if header.Created != was {
			return false, fmt.Sprintf("the file was created at %s, not at %s", unixTime(header.Created), unixTime(was)), nil
		}
	}
	if size == 0 || want.Start > math.MaxUint32 { // the limit of the dump command
		return false, "", nil
	}
	found, err := b.stampAt(ctx, want.File, want.Start)
	if errors.Is(err, binlog.ErrMalformed) { // it may have been corrupted in transit
		found, err = b.stampAt(ctx, want.File, want.Start)
	}
	if noEventThere(err) || !found.IsZero() && (found.File != want.File || found.Start != want.Start || found.Sum != want.Sum || found.Began != want.Began || found.Origin != want.Origin) {
		return false, fmt.Sprintf("it has another transaction at %s:%d", want.File, want.Start), nil
	}
	return !found.IsZero(), "", withoutServerError(err)
}

// stampAt returns the stamp of the first transaction from an offset on.
func (b *Binlog) stampAt(ctx context.Context, file string, offset uint64) (found event.Stamp, err error) {
	for step, err := range b.Dumps.Events(ctx, b.scan(event.Position{File: file, Offset: offset})) {
		if err != nil {
			return found, err
		}
		if found = step.Stamp(); !found.IsZero() || step.End() != nil {
			break
		}
	}
	return found, nil
}

// noEventThere reports whether a dump has failed because it began inside an event. The
// server notices that only if the bytes there are no plausible header. If they look like a
// GTID event that gtid_mode forbids, its refusal does not count, because the right binlog
// gets the same one after a change of gtid_mode.
func noEventThere(err error) bool {
	if refusal, ok := errors.AsType[*binlog.ServerError](err); ok {
		return refusal.Code == diagnose.DumpFailed && slices.ContainsFunc([]string{"bogus data", "max_allowed_packet", "truncated in the middle", "failed crc"},
			func(text string) bool { return strings.Contains(refusal.Message, text) })
	}
	_, tooLarge := errors.AsType[*binlog.TooLargeError](err)
	return tooLarge || errors.Is(err, binlog.ErrMalformed)
}

func unixTime(seconds uint32) string { return time.Unix(int64(seconds), 0).UTC().Format(time.RFC3339) }

// CheckGTID verifies that the last GTID of a position from another server names the
// same transaction here. One that cannot be read proves nothing.
func (b *Binlog) CheckGTID(ctx context.Context, pos *event.Position) error {
	if pos.ServerUUID == b.sv.UUID && pos.Fingerprint.Last.File != "" || pos.GTIDs.IsEmpty() {
		return nil
	}
	if b.sv.NumbersLocally() && pos.ServerUUID != "" && !b.sv.WasNamed(pos.ServerUUID) {
		if same, err := b.hasSameFiles(ctx, pos); same || err != nil {
			return err
		}
		return b.Diag.Gone(event.ErrNoPosition, "the position is from Galera node "+pos.ServerUUID+", and with wsrep_gtid_mode=OFF its GTIDs name other transactions on node "+b.sv.UUID,
			"bring the first node back; to allow failovers, set wsrep_gtid_mode=ON on all nodes", nil)
	}
	want := pos.Fingerprint.Last
	if want.GTID.IsZero() || want.GTID.IsMariaDB() != b.sv.MariaDB {
		return nil
	}
	found, err := b.findGTID(ctx, want.GTID)
	if err != nil || found.IsZero() || found.Same(want) {
		return withoutServerError(err)
	}
	return b.Diag.Gone(event.ErrNoPosition, fmt.Sprintf("GTID %s names a transaction of %s on server %s, but the one that was read is of %s",
		want.GTID, unixTime(found.Began), b.sv.UUID, unixTime(want.Began)), remedy.Reset, nil)
}

// hasSameFiles reports whether the server has the very binlog that was read, as a
// renamed server or a copy of its disk does.
func (b *Binlog) hasSameFiles(ctx context.Context, pos *event.Position) (bool, error) {
	files, err := b.s.Binlogs(ctx)
	if err != nil || pos.Fingerprint.Created == 0 || source.SizeOf(files, pos.File) < max(pos.Offset, 1) {
		return false, err
	}
	if proven, _, err := b.compareFiles(ctx, pos, files); !proven || err != nil {
		return false, err
	}
	// A replica that began a file in the same second has the same first transaction, but a longer one.
	_, err = b.stampAt(ctx, pos.File, pos.Offset)
	if noEventThere(err) {
		return false, nil
	}
	err = withoutServerError(err)
	return err == nil, err
}

// findGTID returns the stamp of a transaction, or zero if the binlog lacks it.
func (b *Binlog) findGTID(ctx context.Context, g event.GTID) (found event.Stamp, err error) {
	var from event.Position
	if !b.sv.MariaDB && b.sv.GTIDs { // the server can search by itself
		var only event.GTIDSet
		only.Add(g)
		executed, err := b.s.GTIDVariable(ctx, "gtid_executed")
		if err != nil || !executed.Contains(g) {
			return found, err
		}
		from.GTIDs = executed.Subtract(only)
	}
	if from.GTIDs.IsEmpty() {
		if from.File, err = b.fileOf(ctx, g); from.File == "" {
			return found, err
		}
		from.Offset = 4
	}
	for step, err := range b.Dumps.Events(ctx, b.scan(from)) {
		if err != nil {
			return found, err
		}
		if end := step.End(); step.Stamp().GTID == g || end != nil && end.Txn.GTID == g {
			return step.Stamp(), nil
		}
	}
	return found, nil
}

// fileOf returns the newest file that does not begin after a transaction, or "".
func (b *Binlog) fileOf(ctx context.Context, g event.GTID) (string, error) {
	return b.newestFile(ctx, func(before event.GTIDSet) bool { return !before.Contains(g) })
}

// newestFile returns the newest file whose earlier transactions are accepted, or "". If accept
// holds for a file, it must hold for all older ones. It also sees the file after the result.
func (b *Binlog) newestFile(ctx context.Context, accept func(before event.GTIDSet) bool) (string, error) {
	files, err := b.s.Binlogs(ctx)
	if err != nil {
		return "", err
	}
	i, err := lastAccepted(files, func(file string) (bool, error) {
		header, err := b.readHeader(ctx, file)
		return err == nil && accept(header.Before), err
	})
	if err != nil || i < 0 {
		return "", err
	}
	return files[i].Name, nil
}

// lastAccepted bisects files, of which the older ones are accepted, and returns an index or -1.
// It tries the newest first, which is the usual answer.
func lastAccepted(files []source.BinlogFile, accept func(file string) (bool, error)) (int, error) {
	accepted, rejected := -1, len(files)
	for i := len(files) - 1; accepted+1 < rejected; i = (accepted + rejected + 1) / 2 {
		ok, err := accept(files[i].Name)
		switch {
		case err != nil:
			return -1, err
		case ok:
			accepted = i
		default:
			rejected = i
		}
	}
	return accepted, nil
}
