package connector

import (
	"cmp"
	"crypto/rand"
	"log/slog"
	"os"
	"sync"
	"time"

	"github.com/binlogmq/binlogmq/connector/binlog"
	"github.com/binlogmq/binlogmq/connector/internal/check"
	"github.com/binlogmq/binlogmq/connector/internal/diagnose"
	"github.com/binlogmq/binlogmq/connector/internal/dial"
	"github.com/binlogmq/binlogmq/connector/internal/dump"
	"github.com/binlogmq/binlogmq/connector/internal/position"
	"github.com/binlogmq/binlogmq/connector/internal/servers"
	"github.com/binlogmq/binlogmq/connector/internal/snapshotter"
	"github.com/binlogmq/binlogmq/connector/schema"
	mysqldial "github.com/binlogmq/binlogmq/internal/lib/dial/mysql"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/internal/lib/logonce"
)

// Connector reads one source. It is safe for concurrent use.
type Connector struct {
	opt Options
	log *slog.Logger

	// Each part uses only those above it.
	diag      *diagnose.Diagnoser
	dialer    *dial.Dialer
	dumps     *dump.Client
	positions *position.Inspector
	servers   *servers.List
	watcher   *servers.Watcher
	defs      *definitions
	checker   *check.Checker
	snapshots *snapshotter.Runner // nil if this Connector takes no snapshots

	primary        primaryRole
	state          status
	probes         accessProbes
	purges         logonce.Set // that reportPurge has reported
	errantSearches logonce.Set // that reportErrant and reportUnread have completed
	tableWarnings  sync.Once   // warnings about table patterns and privileges
}

// New returns a Connector, or an error if the start position is invalid. It does not connect.
func New(opt Options) (*Connector, error) {
	if _, err := position.ParseStart(opt.start()); err != nil {
		return nil, errcode.SourceInvalidOptions.Wrap(err)
	}
	if opt.History == nil {
		opt.History = schema.NewHistory(nil)
	}
	opt.ReadTimeout = cmp.Or(opt.ReadTimeout, 3*opt.Config.Source.Heartbeat.Value())
	opt.PollPeriod = cmp.Or(opt.PollPeriod, 2*time.Second)
	opt.Logger = cmp.Or(opt.Logger, slog.Default())
	opt.Selector = cmp.Or(opt.Selector, NewSelector(nil))
	return assemble(opt), nil
}

// assemble builds the parts of a Connector from complete options.
func assemble(opt Options) *Connector {
	d, s := &opt.Config, &opt.Config.Source
	c := &Connector{opt: opt, log: opt.Logger.With("destination", d.Name)}
	c.diag = &diagnose.Diagnoser{
		Destination: d.Name, User: s.User, Tables: opt.Tables,
		DisableTLS: s.DisableTLS, Rotates: opt.PasswordFunc != nil, NoPassword: s.Password == "" && opt.PasswordFunc == nil,
	}
	c.dialer = &dial.Dialer{
		Login:   mysqldial.Dialer{User: s.User, Password: s.Password.Reveal(), PasswordFunc: opt.PasswordFunc, TLS: opt.TLS, DisableTLS: s.DisableTLS, CAFile: s.TLS.CAFile(), Origin: opt.Origin},
		Timeout: s.DialTimeout.Value(), Budget: cmp.Or(opt.Selector.shared, &opt.Selector.budget), Diag: c.diag, Log: c.log,
		WaitForCommit: s.WaitForCommit,
		Owner:         opt.Selector.owner(),
	}
	c.dumps = &dump.Client{
		Destination: d.Name, Host: hostName(), Reader: opt.Reader, ServerID: s.ServerID,
		Seed: opt.ReplicaSeed, Nonce: rand.Text(), FormerHost: opt.FormerHost,
		Heartbeat: s.Heartbeat.Value(), ReadTimeout: opt.ReadTimeout, MaxEvent: int(s.MaxEvent), Tasks: &opt.Selector.scans,
		Dialer: c.dialer, Diag: c.diag, Log: c.log,
	}
	c.positions = &position.Inspector{
		Tables: opt.Tables, Local: opt.localTables(), Failover: len(s.Address) > 1, Protected: opt.protectsColumns, History: opt.History,
		Dialer: c.dialer, Dumps: c.dumps, Diag: c.diag, Log: c.log, OnGap: opt.OnGap,
	}
	c.positions.Gap.Store(&opt.Gap)
	c.servers = &servers.List{
		Addresses: s.Address, Tables: opt.Tables, Selector: &opt.Selector.choice,
		Dialer: c.dialer, Positions: c.positions, Diag: c.diag, Log: c.log,
	}
	c.watcher = servers.NewWatcher(c.servers, opt.PollPeriod, c.state.rows.Load)
	c.defs = &definitions{opt: &c.opt, dialer: c.dialer, positions: c.positions, diag: c.diag, log: c.log}
	c.checker = &check.Checker{
		User: s.User, Tables: opt.Tables, SchemaFrom: d.Schema, RowQueryLength: opt.RowQueryLength,
		MaxEvent: int(s.MaxEvent), SnapshotWorkers: d.Snapshot.Workers, Mirrors: opt.Mirrors,
		RepairsCascades: opt.RepairsCascades, ColumnRules: opt.LaterNames,
		Definitions: c.defs, Servers: c.servers, Positions: c.positions,
		Dumps: c.dumps, Dialer: c.dialer, Diag: c.diag, Log: c.log,
	}
	if opt.takesSnapshots() {
		c.snapshots = c.newSnapshotRunner()
	}
	return c
}

func hostName() string {
	if host, err := os.Hostname(); err == nil && host != "" {
		return host
	}
	return "unknown"
}

// OnLarge registers f, which is called before memory is allocated for an event
// of at least binlog.LargeEvent bytes. Call it before any Read. f may be nil
// and must be safe for concurrent use.
func (c *Connector) OnLarge(f func(size int)) { c.dumps.OnLarge = f }

// StopError is an error that needs the operator: reading again would not help.
type StopError = binlog.StopError

// IsStop reports whether err is or wraps a [StopError].
func IsStop(err error) bool { return binlog.IsStop(err) }
