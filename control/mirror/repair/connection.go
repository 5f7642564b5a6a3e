package repair

import (
	"context"
	"errors"
	"log/slog"

	"github.com/go-mysql-org/go-mysql/mysql"

	"github.com/binlogmq/binlogmq/control/mirror/drift"
	"github.com/binlogmq/binlogmq/control/mirror/verify"
	"github.com/binlogmq/binlogmq/event"
	mysqldial "github.com/binlogmq/binlogmq/internal/lib/dial/mysql"
	"github.com/binlogmq/binlogmq/internal/lib/ownership"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

// observer reads metadata. See [verify.Observer].
type observer interface {
	List(context.Context) ([]drift.ListedTable, error)
	InFirstEpoch() bool
	InspectTopics(ctx context.Context, topics []string) (map[string]ownership.TopicState, error)
	TopicSettings(context.Context, tablename.Ref) (string, error)
}

// comparer reads rows and messages. See [verify.Verifier].
type comparer interface {
	Comparable(ctx context.Context, selected func(tablename.Ref) bool) ([]tablename.Ref, error)
	ProveSmall(ctx context.Context, selected func(tablename.Ref) bool) ([]*verify.Result, error)
	CompareTables(ctx context.Context, selected func(tablename.Ref) bool, report func(*verify.Result)) error
	PublishNewColumns(ctx context.Context, selected func(tablename.Ref) bool, send verify.Send, report func(*verify.Result)) error
	Repair(context.Context, verify.Send) error
	Confirm(ctx context.Context, report func(*verify.Result)) error
	Close()
}

// connection is one goroutine's access to the source and the broker. It is open while there is work.
type connection struct {
	observer observer
	comparer comparer
}

// open does nothing if c is open. progress may be nil if it only observes.
func (c *connection) open(j *job, progress func(verify.Progress)) error {
	if c.comparer != nil {
		return nil
	}
	o := j.verifyOptions(progress)
	o.OutlastsReloads = true // see scan.isOutdated
	if j.dial != nil {
		*c = *j.dial(j, o)
		return nil
	}
	v, err := j.newVerifier(o)
	if err == nil {
		*c = connection{v.Observer(), v}
	}
	return err
}

func (c *connection) close() {
	if c.comparer != nil {
		c.comparer.Close()
		*c = connection{}
	}
}

func (j *job) verifyOptions(progress func(verify.Progress)) verify.Options {
	o := verify.Options{Wait: sinkWait, Repair: true, DeleteExtra: true, Drift: j.Drifts, Automatic: j.limits, Space: j.Space, AfterScan: j.afterScan}
	o.Progress = func(p verify.Progress) {
		if p.Unit != "" {
			j.Pacer.steps.Add(1)
		}
		progress(p)
	}
	o.Acknowledged = func() event.Cursor { return j.Host.Acknowledged(j.sink.Name) }
	o.Cursor = j.Cursor
	o.Selector = j.Selector
	o.History = j.History
	return o
}

func (j *job) newVerifier(o verify.Options) (*verify.Verifier, error) {
	return verify.New(j.cfg, j.destination, j.sink, j.Store, o, slog.New(slog.DiscardHandler))
}

// IsLocked reports whether err says that another session has locked a table.
func IsLocked(err error) bool {
	return errors.Is(err, errCascadesLocked) || mysqldial.ServerCode(err) == mysql.ER_LOCK_WAIT_TIMEOUT
}
