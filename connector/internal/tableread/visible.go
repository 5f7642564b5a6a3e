package tableread

import (
	"context"
	"fmt"
	"math"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/go-mysql-org/go-mysql/mysql"

	"github.com/binlogmq/binlogmq/event"
	mysqldial "github.com/binlogmq/binlogmq/internal/lib/dial/mysql"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/internal/lib/retry"
)

// A server sends a transaction to replicas before it commits it in the storage
// engine. With semi-synchronous replication the gap can last seconds. A chunk
// read in that gap would publish an old row after its newer change (I4: changes
// of a key arrive in order), so each chunk first waits for those commits.

const (
	// visibleTimeout is how long a chunk waits before it is reported and retried.
	visibleTimeout = time.Minute

	// DefaultSettle is how long a commit is assumed to take on servers that offer
	// no evidence: MySQL 5.6 without GTIDs, and MariaDB while an XA transaction
	// stays prepared.
	DefaultSettle = time.Second
)

// Watermark is a binlog position whose transactions a read must see. The zero
// value demands nothing.
type Watermark struct {
	Position event.Position

	// Tracked is how long before Position the caller began to track changes. It
	// counts toward Reader.Settle, so that the waits of successive chunks overlap.
	Tracked time.Duration

	// Later counts the transactions without a GTID that the stream has read after
	// Position. If it is nil, the Reader looks at the binlog itself.
	Later func() uint64
}

// visibility is what a link knows about committed transactions.
type visibility struct {
	position event.Position // of the latest watermark
	since    time.Time      // when it was first seen
	proven   bool

	xaCommits string    // the server's count of XA COMMIT statements
	xaSince   time.Time // when that count was first seen
}

// WaitVisible waits until SELECT sees every transaction that is logged now.
func (r *Reader) WaitVisible(ctx context.Context) error {
	return r.use(ctx, "", func(l *link) error {
		end, err := l.BinlogEnd(ctx)
		if err == nil {
			_, err = l.waitVisible(ctx, Watermark{Position: end})
		}
		return err
	})
}

// waitVisible waits until SELECT sees every transaction up to the watermark. It
// reports whether it had to rely on elapsed time.
func (l *link) waitVisible(ctx context.Context, w Watermark) (assumed bool, err error) {
	v, pos := &l.visibility, w.Position
	switch {
	case pos.File == "" && pos.GTIDs.IsEmpty():
		return false, nil
	case pos.File != v.position.File || pos.Offset != v.position.Offset || !pos.GTIDs.Equal(v.position.GTIDs):
		v.position, v.since = pos, time.Now()
	case v.proven:
		return false, nil
	}
	if l.server.MariaDB {
		if assumed, err = l.waitXACommits(ctx, w); err == nil {
			err = l.poll(ctx, func() (bool, error) { return l.viewIncludes(ctx, pos) })
		}
	} else {
		assumed, err = l.waitMySQL(ctx, w)
	}
	v.proven = err == nil && !assumed
	return assumed, err
}

func (l *link) waitMySQL(ctx context.Context, w Watermark) (assumed bool, err error) {
	if gtids := w.Position.GTIDs; l.server.GTIDs && !gtids.IsEmpty() {
		err := l.poll(ctx, func() (bool, error) {
			subset, err := queryValue(ctx, l, "SELECT GTID_SUBSET('"+gtids.String()+"', @@GLOBAL.gtid_executed)")
			return subset == "1", err
		})
		// Before 5.7, gtid_executed includes logged but uncommitted transactions.
		if err != nil || l.server.Version >= 50700 {
			return false, err
		}
	}
	// Check both kinds, because gtid_mode can be permissive or change online.
	if err := l.waitOwnedGTIDs(ctx); err != nil {
		return false, err
	}
	return l.waitAnonymous(ctx, w)
}

// gtidOwner matches the thread IDs in gtid_owned.
var gtidOwner = regexp.MustCompile(`#\d+`)

// waitOwnedGTIDs waits for the transactions that own a GTID now. A transaction
// owns its GTID from before it is logged until after it is committed.
func (l *link) waitOwnedGTIDs(ctx context.Context) error {
	var initial event.GTIDSet
	return l.poll(ctx, func() (bool, error) {
		text, err := queryValue(ctx, l, "SELECT @@GLOBAL.gtid_owned")
		if err != nil {
			return false, err
		}
		owned, err := event.ParseGTIDSet(gtidOwner.ReplaceAllString(text, ""))
		if initial.IsEmpty() {
			initial = owned
		}
		return owned.Intersect(initial).IsEmpty(), err
	})
}

// waitAnonymous waits for the transactions without a GTID. The server counts them
// from before they are logged until after they are committed.
//
// A count of zero proves that they are committed, but a busy server may never
// reach zero. With binlog_order_commits, an uncommitted transaction holds back
// all later ones. So once n transactions are logged after the watermark, a count
// of at most n is proof too.
func (l *link) waitAnonymous(ctx context.Context, w Watermark) (assumed bool, err error) {
	var later uint64 // must be sampled before the server's count
	err = l.poll(ctx, func() (bool, error) {
		if w.Later != nil {
			later = w.Later()
		}
		count, err := queryValue(ctx, l, "SHOW GLOBAL STATUS LIKE 'Ongoing_anonymous_transaction_count'")
		if err != nil || count == "0" || count == "" && l.server.GTIDs {
			return true, err
		}
		if assumed = count == ""; assumed {
			return true, retry.Sleep(ctx, l.reader.Settle-max(w.Tracked, time.Since(l.visibility.since)))
		}
		if ongoing, err := strconv.ParseUint(count, 10, 64); err != nil || ongoing > later {
			if err == nil && w.Later == nil {
				later, err = l.countAnonymous(ctx, &w.Position, later)
			}
			return false, err
		}
		ordered, err := queryValue(ctx, l, "SELECT @@GLOBAL.binlog_order_commits")
		return ordered == "1", err
	})
	return assumed, err
}

// countAnonymous adds the next transactions without a GTID to count, and moves pos
// past them.
func (l *link) countAnonymous(ctx context.Context, pos *event.Position, count uint64) (uint64, error) {
	const start, kind, end = 1, 2, 4 // result columns
	events, err := l.Query(ctx, fmt.Sprintf("SHOW BINLOG EVENTS IN '%s' FROM %d LIMIT 1000", mysql.Escape(pos.File), pos.Offset))
	if mysqldial.ServerCode(err) != 0 {
		return count, nil // a count of zero remains as evidence
	}
	for _, e := range events {
		from, _ := strconv.ParseUint(e[start], 10, 64)
		to, _ := strconv.ParseUint(e[end], 10, 64)
		pos.Offset = from + uint64(uint32(to-from)) // End_log_pos wraps at 4 GiB
		switch e[kind] {
		case "Anonymous_Gtid":
			count++
		case "Rotate": // waits for all commits in its file
			return math.MaxUint64, nil
		}
	}
	return count, err
}

// waitXACommits covers MariaDB's XA COMMIT, which a consistent snapshot does not
// wait for. XA RECOVER lists a transaction until its commit is visible. It does
// not say which ones are committing, so those that outlast Settle count as idle.
func (l *link) waitXACommits(ctx context.Context, w Watermark) (assumed bool, err error) {
	commits, err := queryValue(ctx, l, "SHOW GLOBAL STATUS LIKE 'Com_xa_commit'")
	if err != nil || commits == "0" {
		return false, err
	}
	v := &l.visibility
	if commits != v.xaCommits {
		v.xaCommits, v.xaSince = commits, time.Now()
	}
	var pending map[string]bool
	err = l.poll(ctx, func() (bool, error) {
		if time.Since(v.xaSince) > l.reader.Settle {
			return true, nil
		}
		rows, err := l.Query(ctx, "XA RECOVER")
		remaining := map[string]bool{}
		for _, row := range rows {
			if xid := row[len(row)-1]; pending == nil || pending[xid] {
				remaining[xid] = true
			}
		}
		pending = remaining
		return len(pending) == 0 || w.Tracked >= l.reader.Settle, err
	})
	return len(pending) > 0, err
}

// viewIncludes reports whether MariaDB's new read views include pos.
func (l *link) viewIncludes(ctx context.Context, pos event.Position) (bool, error) {
	view := event.Position{ServerUUID: l.server.UUID}
	for _, sql := range []string{"START TRANSACTION WITH CONSISTENT SNAPSHOT", "SHOW STATUS LIKE 'binlog_snapshot_%'", "COMMIT"} {
		rows, err := l.Query(ctx, sql)
		if err != nil {
			l.broken = true // later reads must not inherit the view
			return false, err
		}
		for _, row := range rows {
			switch strings.ToLower(row[0]) {
			case "binlog_snapshot_file":
				view.File = row[1]
			case "binlog_snapshot_position":
				view.Offset, _ = strconv.ParseUint(row[1], 10, 64)
			}
		}
	}
	pos.GTIDs = event.GTIDSet{}
	return view.Reached(&pos), nil
}

// poll waits until visible returns true, for at most visibleTimeout.
func (l *link) poll(ctx context.Context, visible func() (bool, error)) error {
	begin := time.Now()
	backoff := retry.Backoff{Min: time.Millisecond, Max: 100 * time.Millisecond}
	for {
		if ok, err := visible(); ok || err != nil {
			return err
		}
		if time.Since(begin) > visibleTimeout {
			return errcode.SnapshotCommitPending.Errorf("logged transactions are not confirmed as committed after %v on %s; "+
				"fix: check semi-synchronous replicas and stalled sinks; without GTIDs, set binlog_order_commits=ON", visibleTimeout, l.server.Address)
		}
		if err := backoff.Wait(ctx); err != nil {
			return err
		}
	}
}
