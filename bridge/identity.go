package bridge

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/internal/lib/logonce"
	"github.com/binlogmq/binlogmq/internal/lib/outage"
	"github.com/binlogmq/binlogmq/internal/lib/ownership"
	"github.com/binlogmq/binlogmq/internal/lib/retry"
	"github.com/binlogmq/binlogmq/sink"
)

// IdentityOptions enable the identity marker of a [sink.Broker]. The marker
// names the saved state that last published as this sink, which reveals both
// lost state and a second process with state of its own.
type IdentityOptions struct {
	// Source identifies the source server, for example by its address.
	Source string

	// Tables identifies the tables that are read from it, which distinguishes shards on one server.
	Tables string

	// ExplicitStart reports whether the user chose the position of a newly
	// created cursor. Only then may it replace a lost one. Nil means no.
	ExplicitStart func(context.Context) (bool, error)

	// HasNewTopics reports whether none of the sink's topics has had a message. A marker with
	// another source or other tables is then another pipeline's. Without that evidence, it may be
	// from this one, before an edit. Nil means no.
	HasNewTopics func(context.Context) bool

	// RenameFix is the advice for a sink whose names another pipeline has.
	RenameFix string

	// DetectRollback adds a revision of the saved state to the marker, and stops
	// the sink if its state is older. It suits stores that can lose writes in a
	// failover, and costs a save and a marker every few seconds while publishing.
	// Options.Drift also causes revisions, but is only told of an older state.
	DetectRollback bool
}

const (
	markerInterval = 5 * time.Second
	markerTimeout  = 15 * time.Second
)

// marker is a stored format: its fields, joined by hyphens. Readers ignore
// further fields.
type marker struct {
	stateID string
	keyRule string // lets a sink keep its message keys when its state is lost
	topics  string // hash of the topic template
	source  string // hash of the source and the captured tables

	revision int64  // omitted if 0 and last
	claims   string // see ownership.ParseMarker; omitted if empty
}

func parseMarker(value string) marker {
	value, claims, hasClaims := strings.Cut(value, "-[")
	if hasClaims {
		claims = "[" + claims
	}
	f := strings.Split(value+"----", "-")
	revision, _ := strconv.ParseUint(f[4], 10, 62) // 0 if absent
	return marker{f[0], f[1], f[2], f[3], int64(revision), claims}
}

func (m marker) String() string {
	fields := []string{m.stateID, m.keyRule, m.topics, m.source}
	if m.revision > 0 || m.claims != "" {
		fields = append(fields, strconv.FormatInt(m.revision, 10))
	}
	if m.claims != "" {
		fields = append(fields, m.claims)
	}
	return strings.Join(fields, "-")
}

func (m marker) pipeline() ownership.Pipeline {
	return ownership.Pipeline{State: m.stateID, Topics: m.topics, Source: m.source}
}

func shortHash(text string) string { return fmt.Sprintf("%08x", uint32(hash(text, nil))) }

// CheckIdentity compares the broker's marker with st, the saved state or nil.
// It changes nothing. A *StopError is the error that Run would stop with; any
// other error means that the marker could not be read.
func (b *Bridge) CheckIdentity(ctx context.Context, st *State) error {
	if b.identity == nil {
		return nil
	}
	_, err := b.identity.readMarker(ctx, st)
	return err
}

// identity checks and maintains a sink's marker. It is nil if the sink has none;
// the methods that a bridge calls then do nothing. It is owned by the run loop
// or, during a session, by watchMarker. readMarker changes nothing, so anyone
// may call it.
type identity struct {
	o      *Options
	broker sink.Broker
	saved  *savedState
	health *health
	stats  *stats

	forbidden bool  // the broker denies access to the marker
	revisedAt int64 // see advanceRevision
	tries     outage.Retry
	warned    map[string]bool // messages of warnOnce
}

func (id *identity) markerFor(st *State) marker {
	rule := LegacyKeys
	if st.UniqueKeys {
		rule = UniqueKeys
	}
	return marker{st.ID, rule, shortHash(id.o.Topic), shortHash(fmt.Sprint(id.o.Identity.Source, id.o.Tables, id.o.Filter)), st.Revision, ""}
}

func (id *identity) readMarker(ctx context.Context, st *State) (marker, error) {
	attempt, cancel := context.WithTimeout(ctx, markerTimeout)
	defer cancel()
	value, err := id.broker.ReadMarker(attempt)
	if err != nil || value == "" {
		return marker{}, err
	}
	found, own := parseMarker(value), id.markerFor(new(State))
	switch {
	case found.topics != own.topics: // another pipeline with the same names
	case st == nil:
		if explicit := id.o.Identity.ExplicitStart; explicit != nil {
			if ok, err := explicit(ctx); ok || err != nil {
				return found, err
			}
		}
		err = id.unexpectedMarker(attempt, found, own)
	case id.rolledBack(st, found):
		err = id.rollbackError(st, found)
	case st != nil && st.Marked && found.stateID != st.ID && found.source == own.source:
		err = stop(errcode.SinkIdentityConflict, errors.New("another process with separate state publishes under the same deployment, pipeline and sink name"),
			"stop the other process")
	}
	return found, id.o.final(err)
}

// unexpectedMarker returns the stop of a sink that has no state, but a marker.
func (id *identity) unexpectedMarker(ctx context.Context, found, own marker) error {
	o := id.o.Identity
	if found.source != own.source && o.HasNewTopics != nil && o.HasNewTopics(ctx) {
		return stop(errcode.SinkNameTaken, errors.New("another pipeline, with another source or other tables, has the same deployment, pipeline and sink name at this broker"),
			o.RenameFix)
	}
	return stop(errcode.SinkStateLost, errors.New("the broker shows that this sink has run before, but its saved state is missing; starting here could skip changes"),
		"restore the state; a separate pipeline needs its own deployment name and its own topics")
}

// verify runs before the sink is restored, because restoring can fence
// the rightful process. Only a new state waits for the marker: an established
// sink must not depend on the marker topic's availability.
func (id *identity) verify(ctx context.Context, st *State) (marker, error) {
	if id == nil {
		return marker{}, nil
	}
	backoff := retry.Backoff{Min: id.o.BackoffMin, Max: 2 * time.Second}
	for {
		found, err := id.readMarker(ctx, st)
		switch {
		case errors.Is(err, sink.ErrMarkerUnavailable):
			return found, nil
		case err == nil || id.o.final(err) != nil || ctx.Err() != nil:
			return found, err
		case st != nil && st.ID != "":
			return found, nil
		}
		id.tries.Failed(id.o.Logger, "cannot read the identity marker; retrying", err)
		id.health.fail(err)
		if err := backoff.Wait(ctx); err != nil {
			return found, err
		}
	}
}

// assign gives a new state its ID, and the key rule of the lost state
// that it replaces.
func (id *identity) assign(st *State, found marker) {
	if id == nil || st.ID != "" {
		return
	}
	st.ID = strings.ToLower(rand.Text()[:16])
	if last, ok := found.retiredSequence(); ok {
		st.overtake(last)
	}
	if found.topics == id.markerFor(st).topics {
		st.UniqueKeys = found.keyRule == UniqueKeys
		if lost := ownership.ParseMarker(found.claims).Of(found.stateID); lost != nil {
			st.overtake(lost.Offset)
		}
		id.o.Logger.Warn("replacing the sink's lost state", "hint", "unpublished changes before the chosen position are skipped; later ones may be duplicated")
	}
}

// refreshMarker writes the marker if it is missing or outdated. It returns
// only errors that stop the sink; the next call retries after any other.
func (id *identity) refreshMarker(ctx context.Context, found marker) error {
	st := id.current()
	own := id.markerFor(st)
	if err := id.o.Owner(); err != nil {
		return err
	}
	if found.stateID != "" && found.stateID != own.stateID && (found.topics != own.topics || found.source != own.source) {
		id.warnOnce("another pipeline has used this sink's identity", "hint", "give each pipeline its own deployment name and topics, so that lost state is detected")
		if st.Marked {
			id.write(ctx, found, found)
			return nil
		}
	}
	if err := id.advanceRevision(ctx, found); err != nil {
		if ctx.Err() != nil {
			return nil
		}
		return id.o.final(err)
	}
	if !id.write(ctx, found, id.markerFor(id.current())) || st.Marked {
		return nil
	}
	id.saved.updateFields(func(st *State) bool { st.Marked = true; return true })
	return id.o.final(id.saved.save(ctx))
}

// write replaces found with next and this state's claim, unless nothing would change. It
// reports whether it succeeded.
func (id *identity) write(ctx context.Context, found, next marker) bool {
	if next.claims = found.claims; id.o.Ownership != nil {
		listed := ownership.ParseMarker(found.claims)
		id.saved.updateFields(func(st *State) bool {
			before := st.Claim
			// A moved cursor can raise ordinals by a stride. Rounding avoids a write for each change.
			st.Claim.Offset = st.Offset + id.stats.acked.Load()/epochStride*epochStride
			st.Claim.Inherit(listed) // the marker may have been unreachable at the start
			next.claims = listed.With(st.Claim, time.Now()).String()
			return !before.Equal(&st.Claim)
		})
	}
	if next != found {
		ctx, cancel := context.WithTimeout(ctx, markerTimeout)
		defer cancel()
		if err := id.broker.WriteMarker(ctx, next.String()); err != nil {
			id.markerFailed(ctx, err)
			return false
		}
	}
	id.tries.Succeeded()
	return true
}

// current returns the fields of the current state that the marker uses.
func (id *identity) current() (fields *State) {
	id.saved.read(func(st *State) {
		fields = &State{ID: st.ID, Marked: st.Marked, Revision: st.Revision, UniqueKeys: st.UniqueKeys}
	})
	return fields
}

// syncMarker checks the marker and refreshes it.
func (id *identity) syncMarker(ctx context.Context) error {
	if id == nil || id.forbidden {
		return nil
	}
	found, err := id.readMarker(ctx, id.current())
	switch {
	case err == nil:
		return id.refreshMarker(ctx, found)
	case errcode.Of(err) == errcode.SinkIdentityConflict, errcode.Of(err) == errcode.StateRolledBack:
		return err
	}
	id.markerFailed(ctx, err)
	return nil
}

func (id *identity) markerFailed(ctx context.Context, err error) {
	switch {
	case errors.Is(err, sink.ErrMarkerUnavailable):
		// Repeating a denied request would flood the broker's audit log.
		id.forbidden = true
		logonce.Warn(id.o.Logger, "identity marker unavailable; lost state will go unnoticed", "error", err)
	case !errors.Is(ctx.Err(), context.Canceled):
		id.tries.Failed(id.o.Logger, "cannot refresh the identity marker; retrying", err)
	}
}

func (id *identity) warnOnce(message string, args ...any) {
	if !id.warned[message] {
		id.warned[message] = true
		logonce.Warn(id.o.Logger, message, args...)
	}
}

// watchMarker ends the session when another state takes over the identity.
func (s *session) watchMarker(ctx context.Context) {
	for retry.Sleep(ctx, markerInterval) == nil {
		if err := s.b.identity.syncMarker(ctx); err != nil {
			s.fail(err)
			return
		}
	}
}
