package factory

import (
	"context"
	"log/slog"
	"net"

	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/connector"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
	"github.com/binlogmq/binlogmq/meta"
	"github.com/binlogmq/binlogmq/server"
	"github.com/binlogmq/binlogmq/sink"
)

// Source is all that running and recovering a destination asks of a [connector.Connector], which
// documents the methods. The simulation has another implementation. Add a method here instead of
// asserting a type, or the simulation silently skips the safeguard that needs it.
type Source interface {
	server.Source
	OnLarge(func(size int))
	Status() connector.Status

	// Positions in the binlog.
	Earliest(context.Context) (event.Position, error)
	End(context.Context) (event.Position, error)
	Holds(context.Context, event.GTIDSet) error
	FindPosition(context.Context, event.Position) error
	Keeps(context.Context, event.Position) (bool, error)
	Translate(context.Context, event.Cursor) (event.Position, error)
	AcceptLocalChanges(context.Context, event.Cursor) (event.Position, error)
	Fingerprint(context.Context, event.Position) event.Position
	Recount(context.Context) error
	Retention(context.Context, event.Position) (connector.Retention, error)
	CheckStart(context.Context) (at event.Position, reachable bool, err error)
	CheckPosition(context.Context, event.Position) (reachable bool, err error)

	// The current tables.
	Tables(ctx context.Context, most int) ([]tablename.Ref, error)
	CapturedTables(context.Context) ([]connector.CapturedTable, error)
	Outlines(context.Context, []tablename.Ref, func(connector.Outline)) error
	Describe(context.Context, []tablename.Ref, func(connector.Description)) error
	DeclaredPeriods(context.Context) ([]tablename.Ref, error)
	UnloggedColumns(context.Context, []tablename.Ref) (map[tablename.Name][]string, error)
	TablesWithRows(context.Context, []tablename.Name) ([]tablename.Name, error)
	Missing(ctx context.Context, patterns []string) (absent map[string]bool, err error)
	Unmet(ctx context.Context, lists ...[]string) (patterns []string, err error)
	CheckTables(ctx context.Context, patterns []string) error
	CheckCondition(ctx context.Context, table, condition string) error

	// Their lineage.
	TraceLineage(context.Context, event.Position) error
	FindRenames(context.Context, event.Position) error
	FindTemplates(context.Context)

	// The server's settings, and the account's grants.
	SQLMode(context.Context) string
	Zone(context.Context) (connector.Zone, error)
	SawFullImage() bool
	RowImage(context.Context) (image, fix string, err error)
	RequireSelectOnAll(ctx context.Context, database string) error
	Unreadable(context.Context, []tablename.Ref) ([]connector.UnreadableTable, error)
}

// Drivers replace the outside world, so that a simulation can run the real engine
// and commands. A nil *Drivers connects to the configured servers.
type Drivers struct {
	Source func(d *config.Destination, k SourceState, number int) Source
	Sink   func(s *config.Sink, env SinkEnv) sink.Sink // for all kinds but Kafka
	Kafka  func(s *config.Sink) (net.Conn, error)      // connects the real Kafka sink
	State  func() meta.Backend
}

// NewReader is [NewReader] for any source.
func (v *Drivers) NewReader(d *config.Destination, k SourceState, log *slog.Logger, number int) (Source, error) {
	if v != nil {
		return v.Source(d, k, number), nil
	}
	source, err := NewReader(d, k, log, number)
	if err != nil {
		return nil, err
	}
	return source, nil
}

// OpenState is [OpenState] for any store.
func (v *Drivers) OpenState(cfg *config.Config, log *slog.Logger) (meta.Backend, error) {
	if v != nil {
		return v.State(), nil
	}
	return OpenState(cfg, log)
}

// ReadState is [ReadState] for any store.
func (v *Drivers) ReadState(cfg *config.Config) (meta.Backend, error) {
	if v != nil {
		return v.State(), nil
	}
	return ReadState(cfg)
}
