package state

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/binlogmq/binlogmq/bridge"
	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/connector/snapshot"
	"github.com/binlogmq/binlogmq/control/factory"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/internal/lib/tablefilter"
	"github.com/binlogmq/binlogmq/meta"
)

// Role is what the configuration and the operator have made of a subscription.
type Role int

// The roles.
const (
	Active Role = iota // a configured sink that should publish
	Paused             // even if it is also rewinding
	Rewinding
	Removed // a sink that is no longer configured
	Client
)

// Subscription is a sink or client, and all that is saved about it.
type Subscription struct {
	Cursor
	Role Role

	State  *bridge.State  // nil for a client and a sink that has never run
	Recipe *bridge.Recipe // the output settings of its last run, if known
	Rewind *meta.Record   // the second cursor of an active rewind

	Capture string // under which its ordinal and progress were counted; "" if unknown
	InChunk bool   // its progress is inside a snapshot chunk
}

// IsNew reports whether it has never had a position.
func (s *Subscription) IsNew() bool { return s.Err == nil && !s.HasPosition() }

// Saved is the state of one destination at one moment.
type Saved struct {
	Name          string
	Subscriptions []*Subscription // every cursor, then the configured sinks that have none
	Numbering     int64           // the ID of the newest one
	Skips         []meta.Skip
	Generation    Generation
	Snapshots     []snapshot.Request // queued
	LastChunk     int64              // the end of the last pending snapshot chunk, or 0
	Err           error              // a record that all subscriptions need is corrupt

	config  *config.Destination
	pauses  *Pauses
	cursors Cursors
}

// NeverRan reports whether the destination has no cursor at all.
func (s *Saved) NeverRan() bool {
	return !slices.ContainsFunc(s.Subscriptions, func(s *Subscription) bool { return s.Record != nil || s.Err != nil })
}

// Capture identifies the settings that decide which rows take ordinals.
func Capture(tables []string, versioned string) string {
	text := fmt.Appendf(nil, "%t %q", versioned == config.VersionedRaw, tablefilter.Identity(tables))
	if versioned == config.VersionedCurrent {
		text = append(text, " declared periods"...)
	}
	return fmt.Sprintf("%.8x", sha256.Sum256(text))
}

// Load reads and classifies all saved state but the schema history.
func (d *Destination) Load(ctx context.Context) (_ *Saved, err error) {
	s := &Saved{Name: d.Config.Name, config: d.Config}
	var errs [3]error
	s.pauses, errs[0] = LoadPauses(ctx, d.Store, s.Name)
	s.Generation, errs[1] = LoadGeneration(ctx, d.Store, s.Name)
	errs[2] = d.Snapshots.Load(ctx)
	for _, err := range errs {
		if err != nil && !errors.Is(err, meta.ErrDamaged) && !errors.Is(err, snapshot.ErrDamaged) {
			return nil, err
		}
	}
	s.Err, s.Snapshots, s.LastChunk = errors.Join(errs[:]...), d.Snapshots.Status().Queue, d.Snapshots.Last()

	if s.cursors, err = ListCursors(ctx, d.Store, s.Name); err != nil {
		return nil, err
	}
	s.classify()
	for _, sub := range s.Subscriptions {
		if err := d.loadRewind(ctx, sub); err != nil {
			return nil, err
		}
		if sub.Record == nil || sub.Record.Numbering.Detached || errs[2] != nil {
			continue
		}
		c := &sub.Record.Cursor
		if sub.Attached && sub.Err == nil && d.lacksChunks(ctx, sub) {
			sub.Err = errcode.StateInconsistent.Errorf("the saved position of %s is before snapshot chunks that were already deleted", sub.ID)
		}
		// Without GTIDs, only the chunks tell a transaction from a chunk. If they are
		// gone, assume a chunk, which repeats rows rather than skips them.
		if sub.InChunk = c.Progress > 0 && c.Open.IsZero(); sub.InChunk && sub.Attached && d.Lease == nil {
			sub.InChunk = c.Ordinal < s.LastChunk // Holds may write
		} else if sub.InChunk && sub.Attached {
			if sub.InChunk, err = d.Snapshots.Holds(ctx, c.Ordinal); err != nil {
				return nil, err
			}
		}
	}
	return s, nil
}

// lacksChunks is true only for a cursor that was restored by hand.
func (d *Destination) lacksChunks(ctx context.Context, sub *Subscription) bool {
	if !d.Snapshots.Lacks(sub.Ordinal()) {
		return false
	}
	now, err := d.Store.Load(ctx, sub.ID) // a running subscription may have moved on
	return err == nil && now.Cursor.Ordinal == sub.Ordinal() && !now.Numbering.Detached
}

func (d *Destination) loadRewind(ctx context.Context, sub *Subscription) error {
	if _, isSink := sub.Sink(); !isSink {
		return nil
	}
	record, err := NewRewind(d.Store, sub.ID).Load(ctx, sub.ID)
	switch {
	case errors.Is(err, meta.ErrDamaged):
		sub.Err = errors.Join(sub.Err, err)
	case err != nil && !errors.Is(err, meta.ErrNotFound):
		return err
	case err == nil && sub.Role == Active:
		sub.Role = Rewinding
	}
	sub.Rewind = record
	return nil
}

func (s *Saved) classify() {
	s.cursors.markAttached()
	s.Subscriptions, s.Numbering, s.Skips = nil, s.cursors.Numbering(), s.cursors.Skips()
	var latest *Subscription // the sink that ran last
	for _, c := range s.cursors {
		sub := s.newSubscription(c)
		if sub.Recipe != nil && (latest == nil || c.Record.SavedAt.After(latest.Record.SavedAt)) {
			latest = sub
		}
		s.Subscriptions = append(s.Subscriptions, sub)
	}
	for _, sub := range s.Subscriptions {
		if sub.Capture == "" && latest != nil {
			sub.Capture = latest.Capture
		}
	}
	for _, sink := range s.config.Sinks {
		if id := SinkID(s.Name, sink.Name); s.cursors.Find(id) == nil {
			s.Subscriptions = append(s.Subscriptions, s.newSubscription(Cursor{ID: id}))
		}
	}
}

func (s *Saved) newSubscription(c Cursor) *Subscription {
	sub := &Subscription{Cursor: c}
	name, isSink := c.Sink()
	switch {
	case !isSink:
		sub.Role = Client
	case s.config.FindSink(name) == nil:
		sub.Role = Removed
	case !s.pauses.Since(name).IsZero():
		sub.Role = Paused
	}
	if c.Record == nil {
		return sub
	}
	sub.Capture = c.Record.Numbering.Capture
	if !isSink {
		return sub
	}
	var err error
	if sub.State, err = bridge.ParseState(c.Record.Cursor.State); err != nil {
		sub.Err = errcode.SinkStateUnreadable.Errorf("%s: %w", c.ID, err)
	}
	if sub.State != nil {
		sub.Recipe, _ = sub.State.Restore(sub.State.Recipe) // bridge.PlanEpoch reports the error, if it matters
	}
	if sub.Capture == "" && sub.Recipe != nil { // saved before 0.3
		sub.Capture = Capture(sub.Recipe.Tables, factory.Versioned(sub.Recipe))
	}
	return sub
}

// Find returns the subscription of a client ID. It need not have a cursor.
func (s *Saved) Find(client string) *Subscription {
	for _, sub := range s.Subscriptions {
		if sub.ID.Client == client {
			return sub
		}
	}
	return s.newSubscription(Cursor{ID: meta.Identity{Destination: s.Name, Client: client}})
}

// Assume changes s as if the record had been saved, for a dry run.
func (s *Saved) Assume(id meta.Identity, record *meta.Record) {
	before := s.Subscriptions
	if c := s.cursors.Find(id); c != nil {
		c.Record, c.Err = record, nil
	} else {
		s.cursors = append(s.cursors, Cursor{ID: id, Record: record})
	}
	s.classify()
	for _, was := range before {
		sub := s.Find(was.ID.Client)
		if sub.Role, sub.Rewind = was.Role, was.Rewind; was.ID != id {
			sub.Err, sub.InChunk = was.Err, was.InChunk
		}
	}
}

// DiscardCorrupt deletes the pauses and the generation if they cannot be read.
func (d *Destination) DiscardCorrupt(ctx context.Context) error {
	for name, into := range map[string]any{pausesDocument: new(map[string]time.Time), generationDocument: new(Generation)} {
		err := loadJSON(ctx, d.Store, d.Config.Name, name, into)
		if errors.Is(err, meta.ErrDamaged) {
			err = d.Store.SaveDocument(ctx, d.Config.Name, name, nil)
		}
		if err != nil {
			return err
		}
	}
	return nil
}
