package engine

import "context"

// lock is a mutex for work that waits for servers. Unlike sync.Mutex, a waiter can
// give up, and simulated time passes while it waits.
type lock chan struct{}

func newLock() lock { return make(lock, 1) }

func (l lock) Lock()   { l <- struct{}{} }
func (l lock) Unlock() { <-l }

func (l lock) lockUnless(ctx context.Context) error {
	select {
	case l <- struct{}{}:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}
