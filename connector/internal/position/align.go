package position

import (
	"cmp"
	"context"
	"errors"

	"github.com/binlogmq/binlogmq/connector/binlog"
	"github.com/binlogmq/binlogmq/event"
)

// resolveOffset is like resolveFile, but also accepts the offset of an event
// inside a transaction. Debezium saves that of BEGIN, and Maxwell that of the commit.
func (r *Resolver) resolveOffset(ctx context.Context, file string, offset uint64) (event.Position, error) {
	pos, err := r.ResolveFile(ctx, file, offset)
	if !errors.Is(err, errInsideTransaction) {
		return pos, err
	}
	aligned, scanErr := r.alignOffset(ctx, file, offset)
	if scanErr != nil || aligned == offset {
		return pos, cmp.Or(scanErr, err)
	}
	return r.ResolveFile(ctx, file, aligned)
}

var errInsideTransaction = errors.New("position inside a transaction")

// alignOffset returns the end of the transaction if only its commit follows
// offset, and otherwise its start. If no event begins at offset, it returns offset.
func (r *Resolver) alignOffset(ctx context.Context, file string, offset uint64) (uint64, error) {
	for step, err := range r.events(ctx, file) {
		if err != nil {
			return 0, err
		}
		switch _, end := step.Machine.Position(); {
		case end <= offset:
		case step.Start != offset:
			return offset, nil
		case step.Raw.Type == binlog.TypeXID:
			return end, nil
		default:
			return step.Before.Offset, nil
		}
	}
	return offset, nil
}
