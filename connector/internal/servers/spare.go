package servers

import (
	"context"
	"time"

	"github.com/binlogmq/binlogmq/connector/internal/source"
)

// spareProbe is how long a kept session may take to show that it is alive.
const spareProbe = 3 * time.Second

// spare is a session that periodic questions share.
type spare struct {
	s      *source.SQLSession
	rights string // at its login; "" if it must not be kept
}

// Borrow is [List.Connect] for periodic questions. The caller passes their error to release.
// While the reader streams, it keeps the session for the next ones, unless the account's connections are limited.
func (w *Watcher) Borrow(ctx context.Context) (_ *source.SQLSession, _ *source.Server, release func(error), err error) {
	kept := w.swapSpare(spare{})
	sv := w.revive(ctx, kept)
	if sv == nil {
		kept.s.Close()
		kept = spare{}
		kept.s, sv, err = w.list.Connect(ctx)
		if err != nil {
			return nil, nil, nil, err
		}
		if kept.s.ConnectionLimit == 0 {
			kept.rights = kept.s.Rights(ctx)
		}
	}
	timeout := kept.s.Timeout
	return kept.s, sv, func(err error) {
		if err == nil && ctx.Err() == nil && kept.rights != "" {
			kept.s.Timeout = timeout
			kept = w.swapSpare(kept)
		}
		kept.s.Close()
	}, nil
}

// revive returns the server of a kept session, or nil unless that is as good as a new one.
func (w *Watcher) revive(ctx context.Context, kept spare) *source.Server {
	if kept.s == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, spareProbe)
	defer cancel()
	sv, err := kept.s.Server(ctx)
	_, streamed := w.streamServer()
	if err != nil || streamed == nil || !sv.Is(streamed) || kept.s.Rights(ctx) != kept.rights {
		return nil
	}
	return sv
}

// swapSpare returns the session that is not kept.
func (w *Watcher) swapSpare(next spare) spare {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.connected {
		next, w.spare = w.spare, next
	}
	return next
}
