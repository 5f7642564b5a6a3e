package verify

import (
	"context"

	"github.com/binlogmq/binlogmq/connector"
	"github.com/binlogmq/binlogmq/control/state"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

// source is all that a comparison asks of the database. The methods are those of package connector.
type source interface {
	state.Access
	Tables(ctx context.Context, most int) ([]tablename.Ref, error)
	Table(context.Context, tablename.Ref) (*event.Table, error)
	DescribeAll(context.Context, []tablename.Ref) (map[tablename.Ref]connector.DescribedTable, error)
	AssumeEmpty(name tablename.Ref, definition string)
	TraceLineage(context.Context, event.Position) error
	Collations(context.Context, tablename.Ref) (map[string]string, error)
	SortKeys(ctx context.Context, collation string, texts []string) ([]string, error)

	WaitVisible(context.Context) error
	EstimateRows(context.Context, tablename.Ref) (int64, error)
	Scan(ctx context.Context, name tablename.Ref, where string, maxRows int, visit func(*event.Event) error) error
	ScanKeys(ctx context.Context, name tablename.Ref, where string, visit func(*event.Event) error) error
	Select(ctx context.Context, name tablename.Ref, where string, visit func(*event.Event) error) error
	Indexes(context.Context, map[tablename.Ref][]string) (map[tablename.Ref]string, error)
	Find(ctx context.Context, name tablename.Ref, index, where string, visit func(*event.Event) error) error
	Lookup(ctx context.Context, name tablename.Ref, table *event.Table, images [][]byte, visit func(*event.Event) error) error

	// End takes the UUID of the server whose changes the sink publishes.
	End(ctx context.Context, streamed string) (event.Position, error)
	Unchanged(ctx context.Context, from, to event.Position, match func(schema, table string) bool) (bool, error)
	CheckPosition(context.Context, event.Position) (bool, error)

	Close()
}

// database is the real source.
type database struct {
	*connector.Connector
	*connector.TableReader
}

func (d database) EstimateRows(ctx context.Context, name tablename.Ref) (int64, error) {
	return d.TableReader.EstimateRows(ctx, name)
}

func (d database) Tables(ctx context.Context, most int) ([]tablename.Ref, error) {
	return d.TableReader.Tables(ctx, most)
}

// End avoids a login, which takes more round trips than reading a small table. But only a new
// connection finds the source after a failover.
func (d database) End(ctx context.Context, streamed string) (event.Position, error) {
	end, err := d.TableReader.End(ctx)
	if err == nil && end.ServerUUID == streamed {
		return end, nil
	}
	return d.Connector.End(ctx)
}
