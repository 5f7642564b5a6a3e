package snapshot

import (
	"context"
	"fmt"
	"slices"
	"time"
)

// grace is how long a chunk is kept after all cursors have passed it. A new
// subscription starts at the oldest cursor, but is not counted until its own is
// saved.
const grace = 5 * time.Second

// cursorSample is the oldest cursor's ordinal at a point in time.
type cursorSample struct {
	ordinal int64
	at      time.Time
}

// WatchSubscriptions lets Release delete acknowledged chunks without a delay of
// several seconds. subscribing reports whether a subscription may be about to
// save its first cursor.
func (l *Log) WatchSubscriptions(subscribing func() bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.subscribing = subscribing
}

// Idle reports whether nothing is queued or left to release. That holds until the log changes.
func (l *Log) Idle() bool {
	v := l.view.Load()
	return v.isReleased() && len(v.Queue) == 0
}

func (v *view) isReleased() bool {
	return v != nil && v.settled && len(v.chunks) == 0 && v.From == v.First
}

// Release deletes the chunks that were discarded, or that all cursors had passed
// at an earlier call. Call it periodically.
func (l *Log) Release(ctx context.Context) error {
	if l.view.Load().isReleased() {
		return nil
	}
	err := l.dropPassed(ctx)
	for more := true; more && err == nil; {
		more, err = l.sweep(ctx)
	}
	return err
}

// dropPassed saves that the chunks before the oldest cursor no longer count.
func (l *Log) dropPassed(ctx context.Context) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	v, err := l.settle(ctx)
	if err != nil || len(v.chunks) == 0 {
		return err
	}
	// If so, the cursors include every subscription that began before the last sample.
	complete := l.subscribing != nil && !l.subscribing()
	attached, err := l.cursors(ctx)
	client, oldest := lowest(attached, v.Base)
	if err != nil || client == "" {
		return err
	}
	if v.passed(oldest) == len(v.chunks) {
		client = ""
	}
	l.waits.Store(&client)
	if l.retained.Load() > 0 {
		return nil
	}
	if l.passed.at.IsZero() || oldest < l.passed.ordinal {
		l.passed, complete = cursorSample{oldest, time.Now()}, false
	}
	if !complete && time.Since(l.passed.at) < l.grace {
		return nil
	}
	n := v.passed(l.passed.ordinal)
	l.passed = cursorSample{oldest, time.Now()}
	if n == 0 {
		return nil
	}
	detached, err := l.detached(ctx)
	if err != nil {
		return err
	}
	s := v.state
	left := s.drop(v.chunks, n, detached)
	l.closeDebts(&s, attached, detached)
	_, err = l.save(ctx, v, s, left)
	return err
}

// drop removes the first n chunks, which all attached cursors have passed, and
// returns the others.
func (s *state) drop(chunks []entry, n int, detached map[string]int64) []entry {
	if n == 0 {
		return chunks
	}
	s.owe(chunks[:n], detached)
	s.First += int64(n)
	s.Passed = chunks[n-1].end
	left := slices.Clone(chunks[n:])
	s.forget(left)
	return left
}

// sweep deletes the documents of one dropped chunk, so that Append waits briefly.
func (l *Log) sweep(ctx context.Context) (more bool, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	v := l.view.Load()
	if v == nil || v.From == v.First || ctx.Err() != nil {
		return false, ctx.Err()
	}
	if err := l.discard(ctx, v.From, l.store.Discard); err != nil {
		return false, err
	}
	swept := *v
	swept.From++ // the next save makes this and the deletion durable; deleting again is harmless
	l.setView(&swept)
	return true, nil
}

// cursors returns the ordinals of the attached cursors.
func (l *Log) cursors(ctx context.Context) (map[string]int64, error) {
	all, err := l.store.Cursors(ctx)
	if err != nil {
		return nil, fmt.Errorf("snapshots: %w", err)
	}
	l.lastCursors.Store(&all)
	return all, nil
}

// allCursors returns the ordinals of the attached and the detached cursors.
func (l *Log) allCursors(ctx context.Context) (attached, detached map[string]int64, err error) {
	if attached, err = l.cursors(ctx); err == nil {
		detached, err = l.detached(ctx)
	}
	return attached, detached, err
}

// lowest returns the oldest cursor, or an empty client if there is none. It
// ignores cursors below base, which use an earlier numbering.
func lowest(cursors map[string]int64, base int64) (client string, ordinal int64) {
	for c, o := range cursors {
		if o >= base && (client == "" || o < ordinal || o == ordinal && c < client) {
			client, ordinal = c, o
		}
	}
	return client, ordinal
}

// highest returns the highest ordinal, or 0.
func highest(cursors map[string]int64) (ordinal int64) {
	for _, o := range cursors {
		ordinal = max(ordinal, o)
	}
	return ordinal
}

// passed counts the chunks that end at or before an ordinal.
func (v *view) passed(ordinal int64) int {
	i := slices.IndexFunc(v.chunks, func(e entry) bool { return e.end > ordinal })
	if i < 0 {
		return len(v.chunks)
	}
	return i
}

// lastOf returns the End of a request's last retained chunk, or 0.
func (v *view) lastOf(request string) int64 {
	for _, c := range slices.Backward(v.chunks) {
		if c.request == request {
			return c.end
		}
	}
	return 0
}

// acknowledged reports whether all recipients of a request have passed its chunks.
func (l *Log) acknowledged(v *view, r *Request) bool {
	end, cursors := v.lastOf(r.ID), l.lastCursors.Load()
	if end == 0 || cursors == nil {
		return end == 0
	}
	for client, ordinal := range *cursors {
		if ordinal >= v.Base && ordinal < end && r.reaches(client) {
			return false
		}
	}
	return true
}
