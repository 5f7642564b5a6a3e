package snapshot

import (
	"context"
	"slices"
)

// Undelivered returns the requests with a reason whose rows a client has all yet to get. passed is
// the last ordinal of its cursor. Such a request has not begun, or the cursor is before its first
// chunk. The log must be loaded.
func (l *Log) Undelivered(ctx context.Context, client string, passed int64, reason string) (undelivered []Request, _ error) {
	l.mu.Lock() // no chunk is dropped meanwhile
	defer l.mu.Unlock()
	v := l.view.Load()
	requests := slices.Clone(v.Queue)
	for _, e := range v.Ended {
		if !e.Cancelled {
			requests = append(requests, e.Request)
		}
	}
	for _, r := range requests {
		if r.Reason != reason || !r.reaches(client) {
			continue
		}
		whole, err := l.isWhollyAfter(ctx, v, r.ID, passed)
		if err != nil {
			return nil, err
		}
		if whole {
			undelivered = append(undelivered, r)
		}
	}
	return undelivered, nil
}

// isWhollyAfter reports whether all rows of a request come after an ordinal. l.mu is held.
func (l *Log) isWhollyAfter(ctx context.Context, v *view, id string, ordinal int64) (bool, error) {
	i := slices.IndexFunc(v.chunks, func(c entry) bool { return c.request == id })
	if i < 0 {
		progress, _ := v.progressOf(id)
		return v.queued(id) && !progress.Begun(), nil
	}
	if v.chunks[i].ordinal < ordinal {
		return false, nil
	}
	oldest, err := l.chunk(ctx, v.Life, v.First+int64(i), &v.chunks[i])
	return err == nil && oldest.Before.Rows == 0, err
}
