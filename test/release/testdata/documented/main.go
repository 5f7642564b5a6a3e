// Command documented uses the Go names that the last release's user docs show, with their types.
// It is compiled, but never run. TestConfigKeys covers the fields of the configuration.
package main

import (
	"context"
	"crypto/tls"
	"io"
	"log/slog"
	"time"

	"go.opentelemetry.io/otel/metric"
	sdk "go.opentelemetry.io/otel/sdk/metric"
	"go.opentelemetry.io/otel/trace"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/client"
	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/engine"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/meta"
	"github.com/binlogmq/binlogmq/server"
)

// main makes the names reachable for tools/deadcode.sh.
func main() { is[any](configure, consume, run, check, export, subscribe, scan, connect, parse) }

// is compiles only if its arguments are assignable to T.
func is[T any](...T) {}

type handler = func(context.Context, engine.Change) error

func configure() *config.Config {
	is[func(string) (*config.Config, error)](config.Load)
	return &config.Config{Destinations: []config.Destination{{
		Name:   "shop",
		Source: config.Source{Address: []string{"localhost:3306"}, User: "binlogmq", Password: config.Secret("secret")},
		Tables: []string{"shop.orders"},
		Start:  config.StartSnapshot,
	}}}
}

func consume(c engine.Change) {
	is[func(context.Context, *config.Config, string, handler) error](engine.Consume)
	is[string](c.Destination, c.Schema, c.Table)
	is[event.Op](c.Op, event.Insert, event.Update, event.Delete)
	is[engine.Row](c.Before, c.After, map[string]any{})
	is[bool](c.Snapshot)
	is[time.Time](c.Time)
	is[string](c.Position.File, c.Position.GTID)
	is[uint64](c.Position.Offset)
	is[int64](c.Position.Row)
	is[func(any) error](c.After.Scan)
}

func run(e *engine.Engine, o engine.Options) {
	is[func(*config.Config, engine.Options) (*engine.Engine, error)](engine.New)
	is[error](engine.ErrClosed)

	is[*slog.Logger](o.Logger)
	is[*slog.LevelVar](o.LogLevel)
	is[func() (*config.Config, error)](o.LoadConfig)
	is[string](o.Version)
	is[meta.Backend](o.State, new(meta.Memory), ownStore(nil))
	is[io.Writer](o.Stdout)
	is[bool](o.OnlySinks, o.Once, o.LimitMemory, o.EstimateLoad)
	is[trace.TracerProvider](o.TracerProvider)

	is[func(context.Context) error](e.Run, e.Shutdown)
	is[func(context.Context, string, handler) error](e.Consume)
	is[func(context.Context, string) error](e.WaitReady)
	is[func(context.Context, string, string) error](e.Pause, e.Resume, e.CancelSnapshot)
	is[func(context.Context, string, admin.RecoverRequest) (admin.RecoverResult, error)](e.Recover)
	is[func(context.Context, admin.ReloadRequest) (admin.ReloadResult, error)](e.Reload)
	is[func(context.Context, string, string, admin.RewindRequest) (admin.RewindResult, error)](e.Rewind)
	is[func(context.Context, string, admin.SnapshotOrder) (string, error)](e.StartSnapshot)
	is[func(context.Context)](e.RefreshRetention)
	is[func(string) error](e.RestartDestination)
	is[func(string, string) error](e.RestartSink)

	var totals engine.Totals = e.Totals()
	is[int64](totals.PublishedRows, totals.RepairedRows, totals.DeletedKeys)
}

// ownStore is a program's own state store, which has only these methods.
type ownStore interface {
	Load(context.Context, meta.Identity) (*meta.Record, error)
	Save(context.Context, meta.Identity, *meta.Record) error
	Delete(context.Context, meta.Identity) error
	List(ctx context.Context, destination string) ([]meta.Identity, error)
	Acquire(ctx context.Context, destination string) (meta.Lease, error)
	TryAcquire(ctx context.Context, destination string) (meta.Lease, error)
	LoadDocument(ctx context.Context, destination, name string) ([]byte, error)
	SaveDocument(ctx context.Context, destination, name string, data []byte) error
	Close() error
}

func check(f engine.Finding) {
	is[func(context.Context, *config.Config, engine.Options) []engine.Finding](engine.Check)
	is[engine.Severity](f.Severity, engine.SeverityInfo, engine.SeverityWarning, engine.SeverityError)
	is[string](f.Message)
	is[engine.TableRoute]()
}

func export(e *engine.Engine, provider metric.MeterProvider) {
	is[admin.Report](e.Status())
	is[error](admin.RegisterMetrics(provider, e.Status))
	is[sdk.Producer](admin.LatencyProducer(e.Status))
}

func subscribe(ctx context.Context, e *engine.Engine) {
	var c *server.Client = e.Server().Client(server.Identity{Destination: "shop", Client: "app"})
	batch, err := c.GetWithoutAck(ctx, server.Size{Rows: 100}, server.WaitAny)
	is[*server.Batch](batch)
	is[[]*event.Event](batch.Events)
	is[error](err, c.Subscribe(ctx, ""), c.Ack(ctx, batch.ID, nil), c.Rollback(ctx), c.Disconnect(ctx))
	for change, err := range engine.Changes(batch.Events...) {
		is[engine.Change](change)
		is[error](err)
	}
}

func scan(e *event.Event) {
	var rows event.Scanner
	rows.Reset(e)
	is[bool](e.Kind == event.Rows, rows.Next())
	row := rows.Row()
	is[event.Op](row.Op)
	is[string](row.Table.Schema, row.Table.Name)
	for _, value := range row.Values() {
		is[bool](value.IsNull(), value.IsAbsent())
		is[string](value.Column().Name)
		is[func([]byte) ([]byte, error)](value.AppendText)
	}
	is[error](rows.Err())
}

func connect(c client.Connector, m *client.Message) {
	is[func(client.TCPOptions) (*client.TCP, error)](client.NewTCP)
	is[func(client.ClusterOptions) (*client.Cluster, error)](client.NewCluster)
	is[client.Connector](new(client.TCP), new(client.Cluster))
	tcp := client.TCPOptions{
		Address: "a:1", Destination: "shop", ClientID: client.DefaultClientID, User: "canal", Password: "secret",
		TLS: new(tls.Config), Timeout: time.Minute, MaxPacket: 1 << 20,
	}
	_ = client.ClusterOptions{
		TCPOptions: tcp, Addresses: []string{"a:1"}, ZooKeeper: []string{"z:1"}, Root: "/otter/canal",
		SessionTimeout: client.DefaultSessionTimeout, Retries: client.DefaultRetries, RetryInterval: client.DefaultRetryInterval,
	}

	is[func(context.Context) error](c.Connect, c.Disconnect, c.Unsubscribe, c.Rollback)
	is[func(context.Context, string) error](c.Subscribe)
	is[func(context.Context, int, client.Wait) (*client.Message, error)](c.Get, c.GetWithoutAck)
	is[func(context.Context, int64) error](c.Ack, c.RollbackTo)
	is[func(context.Context) ([]int64, error)](c.List)
	is[client.Wait](client.NoWait, client.WaitFull, client.Wait(time.Second))
	is[error](client.ErrRefused, client.ErrNotConnected, client.ErrRolledBack)
	is[int64](m.ID, client.NoBatch)
	is[[][]byte](m.Entries)
}

func parse(e *client.Entry, h client.Header, change *client.RowChange, row client.Row, c client.Column) {
	is[func([]byte) (*client.Entry, error)](client.ParseEntry)
	is[func([]byte) (*client.RowChange, error)](client.ParseRowChange)
	is[client.Header](e.Header)
	is[[]byte](e.Store)
	is[client.EntryType](e.Type, client.TransactionBegin, client.RowData, client.TransactionEnd)
	is[client.EventType](h.EventType, change.EventType, client.Insert, client.Update, client.Delete, client.Create,
		client.Alter, client.Erase, client.Query, client.Truncate, client.Rename, client.CIndex, client.DIndex)
	is[string](h.File, h.Schema, h.Table, h.GTID, change.SQL, change.DDLSchema, c.Name, c.Value, c.MySQLType)
	is[int64](h.Offset, h.ServerID, h.Time, h.EventLength)
	is[map[string]string](h.Props)
	is[[]client.Row](change.Rows)
	is[[]client.Column](row.Before, row.After)
	is[int](c.Index, c.SQLType)
	is[bool](change.DDL, c.Key, c.Updated, c.Null)
}
