package connector

import (
	"errors"
	"log/slog"
	"os"
	"sync"
	"time"

	"github.com/binlogmq/binlogmq/connector/internal/cascade"
	"github.com/binlogmq/binlogmq/connector/internal/catalog"
	"github.com/binlogmq/binlogmq/connector/internal/snapshotter"
	"github.com/binlogmq/binlogmq/connector/schema"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
)

// Connector reads one source. It is safe for concurrent use.
type Connector struct {
	opt  Options
	log  *slog.Logger
	host string // this machine's name, part of the replica identity

	selector      *Selector
	onLarge       func(size int)
	slots         slots
	primary       primaryRole
	state         status
	diag          diagnoser
	tableWarnings sync.Once        // warnings about table patterns and privileges
	enumWarnings  catalog.Warnings // warnings about ambiguous ENUM or SET values
	foreignKeys   cascade.Graph
	snapshots     *snapshotter.Runner // nil if this Connector takes no snapshots
}

// New validates the options and returns a Connector. It does not connect.
func New(opt Options) (*Connector, error) {
	var errs []error
	if opt.Destination == "" {
		errs = append(errs, errors.New("connector: Destination is empty"))
	}
	if len(opt.Addresses) == 0 {
		errs = append(errs, errors.New("connector: Addresses is empty"))
	}
	if opt.SchemaFrom != schema.FromHistory && opt.SchemaFrom != schema.FromLog {
		errs = append(errs, errors.New(`connector: SchemaFrom must be "" or "log"`))
	}
	if opt.Start == "" {
		opt.Start = "latest"
	}
	if _, err := parseStart(opt.Start); err != nil {
		errs = append(errs, err)
	}
	if len(errs) > 0 {
		return nil, errcode.SourceInvalidOptions.Wrap(errors.Join(errs...))
	}
	if opt.History == nil {
		opt.History = schema.NewHistory(nil)
	}
	orDefault(&opt.Heartbeat, 5*time.Second)
	orDefault(&opt.ReadTimeout, 3*opt.Heartbeat)
	orDefault(&opt.DialTimeout, 10*time.Second)
	orDefault(&opt.PollPeriod, 2*time.Second)
	if opt.Logger == nil {
		opt.Logger = slog.Default()
	}
	host, err := os.Hostname()
	if err != nil || host == "" {
		host = "unknown"
	}
	c := &Connector{opt: opt, log: opt.Logger.With("destination", opt.Destination), host: host}
	c.diag.opt = &c.opt
	if c.selector = opt.Selector; c.selector == nil {
		c.selector = NewSelector(nil)
	}
	if opt.Snapshots != nil && opt.Reader == 0 {
		c.snapshots = c.newSnapshotRunner()
	}
	return c, nil
}

func orDefault(d *time.Duration, def time.Duration) {
	if *d <= 0 {
		*d = def
	}
}

// OnLarge registers f, which is called before memory is allocated for an event
// of at least binlog.LargeEvent bytes. Call it before any Read. f may be nil
// and must be safe for concurrent use.
func (c *Connector) OnLarge(f func(size int)) { c.onLarge = f }
