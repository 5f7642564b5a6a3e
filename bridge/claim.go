package bridge

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/binlogmq/binlogmq/bridge/transform"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/ownership"
	"github.com/binlogmq/binlogmq/internal/lib/stuck"
	"github.com/binlogmq/binlogmq/sink"
)

// claimant keeps State.Claim current. Without Options.Ownership it does nothing. It is
// owned by the run loop.
type claimant struct {
	o     *Options
	saved *savedState

	sharedNames bool // the marker shows another pipeline with this sink's names
}

// CheckCluster describes the move if st, the saved state or nil, belongs to another
// cluster than the sink's. Otherwise it returns "". It changes nothing.
func (b *Bridge) CheckCluster(ctx context.Context, st *State) (move string, err error) {
	_, move, err = b.claimant.locate(ctx, st)
	return move, err
}

// locate returns the claim of st for the sink's cluster, and the result of CheckCluster.
func (c *claimant) locate(ctx context.Context, st *State) (claim ownership.Claim, move string, err error) {
	st = cmp.Or(st, new(State))
	claim = st.Claim
	broker := c.o.Ownership
	if broker == nil {
		return claim, "", nil
	}
	if claim.Cluster == "" { // a state before version 6
		p, err := broker.SavedProducer(ctx, st.Sink)
		if err != nil {
			return claim, "", err
		}
		claim.MoveTo(p.Cluster)
		claim.Add(p, ownership.PerState)
	}
	now, err := broker.Cluster(ctx)
	same := claim.Cluster == "" || claim.Cluster == now.ID
	if err == nil && !same && now.IsAddress {
		same, err = c.markerConfirms(ctx, &claim)
	}
	if err == nil && !same {
		move = fmt.Sprintf("from cluster %s to %s", claim.Cluster, now.ID)
	}
	claim.MoveTo(now.ID)
	return claim, move, err
}

// markerConfirms reports whether a new address leads to the cluster of a claim. Only
// that cluster has a marker with the previous address.
func (c *claimant) markerConfirms(ctx context.Context, claim *ownership.Claim) (bool, error) {
	broker, ok := c.o.Sink.(sink.Broker)
	if !ok {
		return false, nil
	}
	ctx, cancel := context.WithTimeout(ctx, markerTimeout)
	defer cancel()
	value, err := broker.ReadMarker(ctx)
	if errors.Is(err, sink.ErrMarkerUnavailable) {
		return false, nil
	}
	listed := ownership.ParseMarker(value).Of(claim.State)
	return listed != nil && listed.Cluster == claim.Cluster, err
}

// followCluster returns the claim to start with. If the sink has moved, it records
// drift and makes st forget the other cluster's topics.
func (b *Bridge) followCluster(ctx context.Context, st *State) (ownership.Claim, error) {
	claim, move, err := b.claimant.locate(ctx, st)
	if err != nil || move == "" {
		return claim, err
	}
	b.o.Logger.Warn("publishing to another cluster", "move", move,
		"hint", "its topics lack the earlier messages; without auto_repair, run `binlogmq snapshot start`")
	if replays := !st.Clean && b.o.Exact && !b.drains; !replays { // I5: a replay keeps its partition counts
		st.forget(b.o.PartitionPolicy)
		st.EarlierPartitions, st.EmptyTopics = nil, nil
	}
	return claim, b.o.saveDrift(ctx, event.Drift{Cause: event.DriftCluster, Detail: move})
}

// inherit gives the claim of st its current settings, and the producers that the marker has for them.
func (c *claimant) inherit(st *State, id *identity, found marker) {
	if c.o.Ownership == nil || id == nil {
		return
	}
	own, listed := id.markerFor(st).pipeline(), ownership.ParseMarker(found.claims)
	own.Rows = shortHash(fmt.Sprint(own.Source, c.o.Identity.Tables, transform.IdentifyFilters(c.o.Rules.Filters)))
	st.Claim.Pipeline = own
	st.Claim.Inherit(listed)
	c.sharedNames = slices.ContainsFunc(append(listed, ownership.Claim{Pipeline: found.pipeline()}), func(other ownership.Claim) bool {
		return other.State != "" && other.State != own.State && !other.Matches(own)
	})
}

// addProducer saves the sink's producer before its first message, and reports whether it is new.
func (c *claimant) addProducer(soft, hard context.Context) (added bool, err error) {
	if c.o.Ownership == nil {
		return false, nil
	}
	p, scope := c.o.Ownership.Producer(soft)
	if scope == ownership.PerName && c.sharedNames {
		p.Since = time.Now().UnixMilli()
	}
	c.saved.updateFields(func(st *State) bool {
		added = st.Claim.Add(p, scope)
		return added
	})
	if !added {
		return false, nil
	}
	return true, c.saved.save(hard)
}

// claimProducer records the producer of a new session, in the state and then in the marker.
func (b *Bridge) claimProducer(soft, hard context.Context) error {
	defer stuck.Wait(soft).End() // for the broker
	if added, err := b.claimant.addProducer(soft, hard); err != nil || !added {
		return err
	}
	return b.identity.syncMarker(soft)
}
