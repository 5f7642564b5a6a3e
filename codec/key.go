package codec

import (
	"fmt"

	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/value/generated"
)

// KeyValue returns key column k from the after image. It uses the before image
// for a delete, or if the after image omits the unchanged column. It fails if
// neither image has the column or k is out of range.
func KeyValue(r *event.Row, k int) (*event.Value, error) {
	if k < 0 || k >= len(r.Table.Columns) {
		return nil, fmt.Errorf("key names column %d of %d", k+1, len(r.Table.Columns))
	}
	if r.Op != event.Delete && k < len(r.After) && !r.After[k].IsAbsent() {
		return &r.After[k], nil
	}
	if k < len(r.Before) && !r.Before[k].IsAbsent() {
		return &r.Before[k], nil
	}
	name := r.Table.Columns[k].Name
	return nil, &generated.MissingError{Column: name, Err: fmt.Errorf("key column %q is missing from the row images", name),
		Fix: "set binlog_row_image=FULL on the server, or choose another key"}
}
