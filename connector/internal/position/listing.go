package position

import (
	"context"
	"fmt"
	"iter"
	"slices"
	"strings"

	"github.com/go-mysql-org/go-mysql/mysql"

	"github.com/binlogmq/binlogmq/connector/internal/source"
	"github.com/binlogmq/binlogmq/event"
)

const (
	fileStart  = 4 // the offset of a file's first event
	firstPage  = 3 // events of a listing: a file's header, and the start of a transaction
	laterPages = 1000
)

// listedTxn is the start of a transaction in MySQL's binlog.
type listedTxn struct {
	file  string
	start uint64
	gtid  event.GTID
}

func (t listedTxn) anonymous() bool { return t.gtid.IsZero() }
func (t listedTxn) String() string  { return fmt.Sprintf("%s:%d", t.file, t.start) }

// transactions yields those that start between offset and file.Size. Unlike a dump, a listing
// works in every gtid_mode, and needs no connection of its own. The first one costs one small query.
func (b *Binlog) transactions(ctx context.Context, file source.BinlogFile, offset uint64) iter.Seq2[listedTxn, error] {
	return func(yield func(listedTxn, error) bool) {
		begun := false
		for limit := firstPage; offset < file.Size; limit = laterPages {
			r, err := b.s.Query(ctx, fmt.Sprintf("SHOW BINLOG EVENTS IN '%s' FROM %d LIMIT %d", nameEscaper.Replace(file.Name), offset, limit))
			if source.ErrorCode(err) == mysql.ER_ERROR_WHEN_EXECUTING_COMMAND { // the stream reports a corrupt file
				err = b.checkListed(ctx, file.Name)
			}
			if err != nil {
				yield(listedTxn{}, err)
			}
			if err != nil || r.Rows() == 0 {
				return
			}
			for i := range r.Rows() {
				const posColumn, typeColumn, endColumn, infoColumn = 1, 2, 4, 5
				t := listedTxn{file: file.Name, start: r.Number(i, posColumn)}
				offset = t.start + uint64(max(1, uint32(r.Number(i, endColumn)-t.start))) // the end has only 32 bits
				switch kind := r.Text(i, typeColumn); {
				case t.start >= file.Size:
					return
				case strings.HasPrefix(kind, "Gtid"):
					_, quoted, _ := strings.Cut(r.Text(i, infoColumn), "'")
					t.gtid, err = event.ParseGTID(strings.TrimSuffix(quoted, "'"))
				case kind == "Anonymous_Gtid", kind == "Query" && !begun: // MySQL 5.6 does not announce it
				default:
					continue
				}
				if begun = true; !yield(t, err) || err != nil {
					return
				}
			}
		}
	}
}

// checkListed returns a temporary error if a file has been purged since it was listed.
func (b *Binlog) checkListed(ctx context.Context, file string) error {
	files, err := b.s.Binlogs(ctx)
	if err == nil && source.SizeOf(files, file) == 0 {
		return fmt.Errorf("%s: %s expired while it was checked", b.s.Address, file)
	}
	return err
}

// emptyFiles holds the sizes in a run of adjacent files without transactions, as an idle server
// writes them. Their headers are equal, so the next file is empty too if it has such a size.
type emptyFiles []uint64

// transactionsUnless is [Binlog.transactions] for a series of adjacent files. It lists none that is known to be empty.
func (b *Binlog) transactionsUnless(ctx context.Context, empty *emptyFiles, file source.BinlogFile, offset uint64) iter.Seq2[listedTxn, error] {
	return func(yield func(listedTxn, error) bool) {
		if slices.Contains(*empty, file.Size) {
			return
		}
		if offset == fileStart && b.checksGTIDMode() { // MySQL 5.6 has a shorter header without GTIDs
			*empty = append(*empty, file.Size)
		}
		for t, err := range b.transactions(ctx, file, offset) {
			*empty = nil
			if !yield(t, err) {
				return
			}
		}
	}
}

var nameEscaper = strings.NewReplacer(`'`, `''`, `\`, `\\`)

// firstUnread yields, for each file from a position on, its first transaction that is not in read.
func (b *Binlog) firstUnread(ctx context.Context, files []source.BinlogFile, from event.Position, read event.GTIDSet) iter.Seq2[listedTxn, error] {
	return func(yield func(listedTxn, error) bool) {
		var empty emptyFiles
		for _, file := range files {
			offset := uint64(fileStart)
			if file.Name == from.File {
				offset = from.Offset
			} else if event.FileNumber(file.Name) < event.FileNumber(from.File) {
				continue
			}
			for t, err := range b.transactionsUnless(ctx, &empty, file, offset) {
				if err == nil && !t.anonymous() && read.Contains(t.gtid) {
					continue
				}
				if !yield(t, err) {
					return
				}
				break
			}
		}
	}
}
