package position

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"github.com/binlogmq/binlogmq/connector/internal/source"
	"github.com/binlogmq/binlogmq/event"
)

// Request returns what to ask the server for, so that it skips no transaction after pos:
// pos itself, or a file and an offset. It fails if gtid_mode keeps the server from sending
// the next one. refused means that the server has ended a dump by GTID set.
func (b *Binlog) Request(ctx context.Context, pos event.Position, refused bool) (event.Position, error) {
	if b.sv.MariaDB {
		return pos, nil
	}
	// A dump by offset does not report a later gap in a form that could be remembered.
	resumesGTIDs := b.sv.GTIDs && (pos.Suspended != nil || pos.BeforeFirstGTID())
	return b.request(ctx, pos, requestOptions{
		byOffset:  refused || !b.sv.GTIDs,
		everyFile: refused || resumesGTIDs || !b.checksGTIDMode(),
	})
}

// CheckBacklog fails if gtid_mode would stop a stream anywhere after pos. It may list every unread file.
func (b *Binlog) CheckBacklog(ctx context.Context, pos event.Position) error {
	moved := pos.GTIDs.IsEmpty() && pos.ServerUUID != "" && !b.isOwn(&pos)
	if b.sv.MariaDB || moved {
		return nil
	}
	mode, err := b.modeSince(ctx, &pos)
	if err == nil && mode != modeKept {
		_, err = b.request(ctx, pos, requestOptions{byOffset: !b.sv.GTIDs, everyFile: true})
	}
	return b.Diag.Classify(err)
}

// checksGTIDMode reports whether a dump fails at a transaction that it cannot send.
// MySQL 5.6 skips the whole file instead.
func (b *Binlog) checksGTIDMode() bool { return b.sv.Dialect().Version >= 50706 }

type requestOptions struct {
	byOffset  bool // rules out a request by GTID set
	everyFile bool // also checks the files after that of the first unread transaction
}

func (b *Binlog) request(ctx context.Context, pos event.Position, opt requestOptions) (event.Position, error) {
	all, err := b.s.Binlogs(ctx)
	if len(all) == 0 {
		return pos, err
	}
	from, err := b.locate(ctx, &pos, all, opt.byOffset)
	if err != nil {
		return pos, err
	}
	if err := b.checkPurgedFiles(ctx, &pos, all); err != nil {
		return pos, err
	}
	if opt.byOffset && !b.sv.Refuses(true) && !b.sv.Refuses(false) {
		return from, nil
	}
	// Each change of gtid_mode begins a file. So the first transaction of a file shows
	// its mode, and the last file has the current one.
	for first, err := range b.firstUnread(ctx, all[:len(all)-1], from, pos.GTIDs) {
		if err != nil {
			return pos, err
		}
		if b.sv.Refuses(first.anonymous()) {
			b.rememberGap(ctx, first)
			return pos, b.Diag.GTIDModeRefusal(first.anonymous(), first.String(), nil)
		}
		if first.anonymous() && !opt.byOffset { // MySQL 5.6 sends it by offset in any mode
			return b.Request(ctx, pos, true)
		}
		if !opt.everyFile {
			break
		}
	}
	if opt.byOffset {
		return from, nil
	}
	return pos, nil
}

// locate returns a file and offset after which all transactions without a GTID are unread, and
// before which all others have been read. Unless exact is set, it skips the file at which a
// request by GTID set begins, because the server checks that file itself.
func (b *Binlog) locate(ctx context.Context, pos *event.Position, files []source.BinlogFile, exact bool) (event.Position, error) {
	switch {
	case pos.GTIDs.IsEmpty(), b.isOwn(pos) && source.SizeOf(files, pos.File) > 0:
		return event.Position{File: pos.File, Offset: pos.Offset}, nil
	case b.isOwn(pos):
		return startOf(files[0].Name), nil
	}
	purged, err := b.s.GTIDVariable(ctx, "gtid_purged")
	logged := pos.GTIDs.Subtract(purged)
	if err != nil || logged.IsEmpty() {
		return startOf(files[0].Name), err
	}
	endsWithFile := false // the server would begin at a later file
	file, err := b.newestFile(ctx, func(before event.GTIDSet) bool {
		read, complete := pos.GTIDs.ContainsSet(before), before.ContainsSet(logged)
		endsWithFile = endsWithFile || read && complete
		return read && !complete
	})
	i := slices.IndexFunc(files, func(f source.BinlogFile) bool { return f.Name == file })
	if err != nil || i < 0 {
		return startOf(files[0].Name), err
	}
	from := startOf(file)
	if !endsWithFile && !exact {
		from.Offset = files[i].Size
		return from, nil
	}
	// The server finds a GTID much faster than it lists events.
	if g := pos.Fingerprint.Last.GTID; endsWithFile && logged.Contains(g) {
		if last, _ := b.findGTID(ctx, g); last.File == file {
			from.Offset = last.Start
		}
	}
	return b.lastRead(ctx, files[i], from.Offset, pos.GTIDs)
}

// lastRead returns the start of the last read transaction before the file's first unread GTID.
// Earlier transactions without a GTID precede the position.
func (b *Binlog) lastRead(ctx context.Context, file source.BinlogFile, offset uint64, read event.GTIDSet) (event.Position, error) {
	var last uint64
	for t, err := range b.transactions(ctx, file, offset) {
		if err != nil {
			return event.Position{}, err
		}
		if t.anonymous() {
			continue
		}
		if !read.Contains(t.gtid) {
			last = cmp.Or(last, t.start)
			break
		}
		last = t.start
	}
	return event.Position{File: file.Name, Offset: cmp.Or(last, offset)}, nil
}

// rememberGap keeps the evidence of a refused transaction that a purge would destroy.
func (b *Binlog) rememberGap(ctx context.Context, t listedTxn) {
	gap := event.TxnID{ServerUUID: b.sv.UUID, File: t.file, Start: t.start}
	if !t.anonymous() || *b.Gap.Swap(&gap) == gap || b.OnGap == nil {
		return
	}
	if err := b.OnGap(ctx, gap); err != nil {
		b.Log.Warn("cannot save the position of unread transactions without GTIDs", "error", err)
	}
}

// checkPurgedFiles fails if purged files after pos may have held transactions without a GTID.
// gtid_purged does not show those. Only an earlier refusal or the mode of the next transaction does.
func (b *Binlog) checkPurgedFiles(ctx context.Context, pos *event.Position, files []source.BinlogFile) error {
	if pos.GTIDs.IsEmpty() || !b.isOwn(pos) || event.FileNumber(files[0].Name) <= event.FileNumber(pos.File)+1 {
		return nil
	}
	gap := b.Gap.Load()
	if n := event.FileNumber(gap.File); gap.ServerUUID == b.sv.UUID && event.FileNumber(pos.File) < n && n < event.FileNumber(files[0].Name) {
		return b.Diag.Purged("the source has purged unread transactions without GTIDs, from "+gap.File+" on", nil)
	}
	anonymous := strings.HasPrefix(b.sv.Vars["gtid_mode"], "OFF")
	for next, err := range b.firstUnread(ctx, files, startOf(files[0].Name), pos.GTIDs) {
		if err != nil {
			return err
		}
		anonymous = next.anonymous()
		break
	}
	if anonymous {
		return b.Diag.Purged("the source has purged the files between "+pos.File+" and "+files[0].Name+", which may have had transactions without GTIDs", nil)
	}
	return nil
}

// SuspendIfAnonymous gives a resolved position the form that a reader has there. After a
// transaction without a GTID, its set alone would equal that of earlier positions.
func (b *Binlog) SuspendIfAnonymous(ctx context.Context, pos *event.Position) error {
	if !pos.GTIDs.IsMySQL() || !b.isOwn(pos) {
		return nil
	}
	files, err := b.s.Binlogs(ctx)
	var empty emptyFiles
	for _, file := range slices.Backward(files[:1+slices.IndexFunc(files, func(f source.BinlogFile) bool { return f.Name == pos.File })]) {
		if file.Name == pos.File {
			file.Size = pos.Offset
		}
		for first, err := range b.transactionsUnless(ctx, &empty, file, fileStart) {
			if err == nil && first.anonymous() {
				pos.GTIDs, pos.ByFile, pos.Suspended = event.GTIDSet{}, true, new(pos.GTIDs)
			}
			return err
		}
	}
	return err
}

// isOwn reports whether the file and offset of pos refer to this server.
func (b *Binlog) isOwn(pos *event.Position) bool {
	return pos.ServerUUID == b.sv.UUID && pos.File != ""
}

func startOf(file string) event.Position { return event.Position{File: file, Offset: fileStart} }
