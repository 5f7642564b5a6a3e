package verify

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/binlogmq/binlogmq/bridge"
	"github.com/binlogmq/binlogmq/control/factory"
	"github.com/binlogmq/binlogmq/control/recovery/executor"
	"github.com/binlogmq/binlogmq/control/state"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/internal/lib/retry"
	"github.com/binlogmq/binlogmq/meta"
)

// settingsGrace is how long a sink may take to save new settings after a reload
// or a start.
const settingsGrace = 10 * time.Second

// CursorFunc is server.Server.Cursor.
type CursorFunc func(context.Context, meta.Identity) (event.Cursor, error)

// sinkCursor follows the sink's saved state, and waits for the sink.
type sinkCursor struct {
	*services
	saved       *bridge.State // as of the last useState
	savedText   []byte        // likewise
	lastOrdinal int64         // likewise
	settings    []byte        // the configured output settings, encoded as in saved
	matched     bool          // the sink has been seen to run with them

	// Once a wait has found the sink stalled, later ones do not begin again at the same ordinal.
	stalledAt    int64
	stalledSince time.Time
}

// loadCursor returns the sink's saved cursor and updates s.saved.
func (s *sinkCursor) loadCursor(ctx context.Context) (*event.Cursor, error) {
	ctx, cancel := context.WithTimeout(ctx, state.Timeout)
	defer cancel()
	r, err := s.store.Load(ctx, state.SinkID(s.destination.Name, s.sink.Name))
	if errors.Is(err, meta.ErrNotFound) || err == nil && len(r.Cursor.State) == 0 {
		return nil, errcode.VerifySinkBehind.Errorf("the sink has no saved position in %s", factory.StateLocation(s.cfg)).
			WithFix("start binlogmq first, and run verify with access to its state")
	}
	if err != nil {
		return nil, factory.ExplainStateTimeout(s.cfg, err)
	}
	return &r.Cursor, s.useState(&r.Cursor)
}

// refreshState updates s.saved. It prefers the running sink's state, which is at least as new
// as the stored one, and costs no read.
func (s *sinkCursor) refreshState(ctx context.Context) error {
	if s.opts.Cursor != nil {
		bounded, cancel := context.WithTimeout(ctx, state.Timeout)
		defer cancel()
		running, err := s.opts.Cursor(bounded, state.SinkID(s.destination.Name, s.sink.Name))
		if err == nil && len(running.State) > 0 {
			return s.useState(&running)
		}
	}
	_, err := s.loadCursor(ctx)
	return err
}

// useState parses a state only if it has changed, because it grows with the topics.
func (s *sinkCursor) useState(c *event.Cursor) error {
	s.lastOrdinal = c.Last()
	if bytes.Equal(c.State, s.savedText) {
		return nil
	}
	saved, err := bridge.ParseState(c.State)
	if err != nil {
		return err
	}
	s.saved = saved
	s.savedText = c.State
	return nil
}

// currentCursor is like loadCursor, but prefers the running sink's cursor. It gives that a
// moment to reach end, which is cheaper than searching the binlog.
func (s *sinkCursor) currentCursor(ctx context.Context, end event.Position) (*event.Cursor, error) {
	const polls, interval = 10, 5 * time.Millisecond
	for i := 0; s.opts.Acknowledged != nil && i < polls; i++ {
		if cursor := s.opts.Acknowledged(); cursor.Position.Reached(&end) {
			return &cursor, s.refreshState(ctx)
		}
		if err := retry.Sleep(ctx, interval); err != nil {
			return nil, err
		}
	}
	return s.loadCursor(ctx)
}

func (s *sinkCursor) binlogEnd(ctx context.Context) (event.Position, error) {
	ctx, cancel := context.WithTimeout(ctx, max(s.opts.Wait, state.Timeout))
	defer cancel()
	if s.opts.Acknowledged != nil {
		return s.source.End(ctx, s.opts.Acknowledged().Position.ServerUUID)
	}
	cursor, err := s.loadCursor(ctx)
	if err != nil {
		return event.Position{}, err
	}
	return s.source.End(ctx, cursor.Position.ServerUUID)
}

// awaitPublished returns once the broker has the snapshots up to an ordinal, and all changes
// of some tables that were logged before the call. The saved cursor proves that on any node.
func (s *sinkCursor) awaitPublished(ctx context.Context, compared func(schema, table string) bool, snapshotsEnd int64) error {
	end, err := s.binlogEnd(ctx)
	if err != nil {
		return err
	}
	last, moved := int64(-1), time.Now()
	if !s.stalledSince.IsZero() {
		last, moved = s.stalledAt, s.stalledSince
	}
	for backoff := (retry.Backoff{Min: 20 * time.Millisecond, Max: time.Second}); ; {
		s.opts.Progress(Progress{Step: "waiting for sink " + s.sink.Name})
		cursor, err := s.currentCursor(ctx, end)
		if err != nil {
			return err
		}
		reached, stalled := cursor.Position.Reached(&end), time.Since(moved) > s.opts.Wait
		if !reached && (cursor.Last() != last || stalled) {
			// A cursor does not follow binlog rotations, and may be saved late while
			// only other tables change.
			reached, err = s.source.Unchanged(ctx, cursor.Position, end, compared)
			if err := s.explainUnreadable(ctx, s.source.CheckPosition, cursor.Position, err); err != nil {
				return err
			}
		}
		switch {
		case reached && cursor.Last() >= snapshotsEnd:
			err := cmp.Or(s.checkNotRewinding(ctx), s.checkSettings())
			if errcode.Of(err) != errcode.VerifySettingsDiffer || stalled || time.Since(moved) > settingsGrace {
				return err
			}
		case cursor.Last() != last:
			last, moved = cursor.Last(), time.Now()
		case stalled:
			s.stalledAt, s.stalledSince = last, moved
			return errcode.VerifySinkBehind.Errorf("the sink has unpublished changes, and has stayed at %s for %v", state.PositionText(cursor.Position), s.opts.Wait).
				WithFix("start binlogmq or resume the sink, or raise --wait; if the sink has failed, run `binlogmq recover`")
		}
		if err := backoff.Wait(ctx); err != nil {
			return err
		}
	}
}

// explainUnreadable handles err, the result of reading the binlog at the cursor. It
// returns nil if the cursor's file is purged but the sink can still resume by GTID.
func (s *sinkCursor) explainUnreadable(ctx context.Context, check func(context.Context, event.Position) (bool, error), at event.Position, err error) error {
	if !errors.Is(err, event.ErrPurged) {
		return err
	}
	if known, err := check(ctx, at); known && err == nil && !at.GTIDs.IsEmpty() {
		return nil
	}
	return errcode.SourceBinlogPurged.Errorf("the sink's saved position is at %s, which the source has purged", state.PositionText(at)).
		WithFixf("choose a new position, then verify again; to see the choices, run: %s", executor.Command(s.cfg.Path(), s.destination.Name, s.sink.Name, ""))
}

// checkNotRewinding fails while the sink republishes old changes, which its
// cursor does not show.
func (s *sinkCursor) checkNotRewinding(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, state.Timeout)
	defer cancel()
	if active, err := state.NewRewind(s.store, state.SinkID(s.destination.Name, s.sink.Name)).Active(ctx); !active {
		return factory.ExplainStateTimeout(s.cfg, err)
	}
	return errcode.VerifySinkBehind.New("the sink is rewinding, so its topics end with old values").WithFix("wait until binlogmq status shows that it has caught up")
}

// checkSettings rejects a configuration that the sink does not run with. It
// would yield false differences, and repairs that were checked under other rules.
func (s *sinkCursor) checkSettings() error {
	if s.matched && s.opts.OutlastsReloads {
		return nil
	}
	if s.settings == nil {
		o, err := factory.BridgeOptions(s.destination, s.sink, nil, s.broker, 0, s.log)
		if err != nil {
			return err
		}
		previewer, err := bridge.NewPreviewer(o)
		if err != nil {
			return err
		}
		s.settings = previewer.Settings()
	}
	if len(s.saved.Recipe) > 0 && !bytes.Equal(s.saved.Recipe, s.settings) {
		return errcode.VerifySettingsDiffer.Errorf("the sink's saved output settings differ from those in %s", s.cfg.Path())
	}
	s.matched = true
	return nil
}

// hasCurrentSettings reports whether the sink wrote a message under the rules that it has now.
func (s *sinkCursor) hasCurrentSettings(m *entry) bool {
	return m.is(flagOwn) && s.saved.Settings != "" && m.time >= s.saved.SettingsSince.UnixMilli()
}
