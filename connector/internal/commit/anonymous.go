package commit

import (
	"context"
	"fmt"
	"math"
	"strconv"
	"time"

	"github.com/go-mysql-org/go-mysql/mysql"

	"github.com/binlogmq/binlogmq/event"
	mysqldial "github.com/binlogmq/binlogmq/internal/lib/dial/mysql"
)

// settingLifetime is how long an answer about binlog_order_commits is used.
const settingLifetime = 2 * time.Second

// Anonymous waits until MySQL has committed the transactions without a GTID before pos.
// later counts those that the caller has read after pos. If it is nil, the Prover lists them.
//
// A count of zero pending transactions is proof, but a busy server may never reach zero. With
// binlog_order_commits, an uncommitted transaction holds back all later ones. For example, suppose
// that five are logged after pos, and the server then counts four. If one before pos were
// pending, all five would be too. So a count of at most five is proof as well.
func (p *Prover) Anonymous(ctx context.Context, pos event.Position, later func() uint64) error {
	var logged uint64 // must be sampled before the server's count
	asked := false
	return p.Poll(ctx, func() (proven bool, err error) {
		if later != nil {
			logged = later()
		} else if asked {
			logged, err = p.countLogged(ctx, &pos, logged)
		}
		if err != nil {
			return false, err
		}
		asked = true
		pending, err := p.Pending(ctx)
		switch {
		case err != nil, pending > logged:
			return false, err
		case pending == 0:
			return true, nil
		}
		return p.ordersCommits(ctx)
	})
}

// Pending returns MySQL's count of the transactions without a GTID that have not committed.
// A transaction counts from before it is logged.
func (p *Prover) Pending(ctx context.Context) (uint64, error) {
	// Without GLOBAL, the server does not add up the counters of all sessions.
	count, err := p.Query.Value(ctx, "SHOW STATUS LIKE 'Ongoing_anonymous_transaction_count'")
	if err != nil {
		return 0, err
	}
	if count == "" {
		return 0, ErrNoEvidence
	}
	return strconv.ParseUint(count, 10, 64)
}

func (p *Prover) ordersCommits(ctx context.Context) (bool, error) {
	if time.Since(p.orderedAt) < settingLifetime {
		return true, nil
	}
	ordered, err := p.Query.Value(ctx, "SELECT @@GLOBAL.binlog_order_commits")
	if ordered == "1" {
		p.orderedAt = time.Now()
	}
	return ordered == "1", err
}

// countLogged adds the next transactions without a GTID to count, and moves pos past them.
func (p *Prover) countLogged(ctx context.Context, pos *event.Position, count uint64) (uint64, error) {
	const start, kind, end = 1, 2, 4 // result columns
	if count == math.MaxUint64 {
		return count, nil
	}
	events, err := p.Query(ctx, fmt.Sprintf("SHOW BINLOG EVENTS IN '%s' FROM %d LIMIT 1000", mysql.Escape(pos.File), pos.Offset))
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
