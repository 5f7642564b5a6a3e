package tableread

import (
	"context"
	"encoding/json"
	"fmt"
	"time"

	"github.com/binlogmq/binlogmq/connector/ddl"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

// defineDropped returns the definition under which a table that does not exist reads
// as empty. former is a ddl.Table in JSON.
func (l *link) defineDropped(ctx context.Context, name tablename.Name, former string) (*Definition, error) {
	var table ddl.Table
	if err := json.Unmarshal([]byte(former), &table); err != nil || len(table.Columns) == 0 {
		return nil, fmt.Errorf("%w: its saved definition is invalid", ErrBadKeys)
	}
	if err := l.forMetadata(ctx); err != nil {
		return nil, err
	}
	columns, _, err := l.Define(ctx, name, &table)
	if err != nil {
		return nil, err
	}
	def := &Definition{Table: columns.Table(), Loaded: time.Now(), columns: columns, dropped: true}
	if _, keyed := columns.Key(); keyed {
		def.Key = []string{"dropped"} // no rows, so no order
	}
	return def, nil
}
