package snapshot

import (
	"bytes"
	"context"
)

// Verify reads the saved state and every pending chunk, and returns the first
// error. It saves nothing, and another process may be using the same state.
func (l *Log) Verify(ctx context.Context) error {
	for {
		before, _ := l.store.Load(ctx, logDocument) // readAll reports a failure
		err := NewLog(l.store).readAll(ctx)
		if err == nil {
			return nil
		}
		// A running process updates this document before it deletes chunks.
		if after, e := l.store.Load(ctx, logDocument); e != nil || ctx.Err() != nil || bytes.Equal(before, after) {
			return err
		}
	}
}

func (l *Log) readAll(ctx context.Context) error {
	if err := l.Load(ctx); err != nil {
		return err
	}
	v := l.view.Load()
	for i := range v.chunks {
		if _, err := l.chunk(ctx, v.Life, v.First+int64(i), &v.chunks[i]); err != nil {
			return err
		}
	}
	return nil
}
