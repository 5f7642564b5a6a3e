package pulsar

import (
	"context"
	"errors"
	"strings"
	"sync"
	"time"

	"github.com/binlogmq/binlogmq/internal/lib/ownership"
	"github.com/binlogmq/binlogmq/sink"
)

// Ownership implements sink.Broker.
func (s *Sink) Ownership() ownership.Broker { return &clusterView{s: s} }

// clusterView implements ownership.Broker.
type clusterView struct {
	s         *Sink
	emptiedAt sync.Map // by topic: its highest confirmed ID when it was last found empty
}

func (v *clusterView) Cluster(context.Context) (ownership.Cluster, error) {
	return ownership.Cluster{ID: v.s.opt.URL, IsAddress: true}, nil
}

func (v *clusterView) Producer(context.Context) (ownership.Producer, ownership.Scope) {
	return ownership.Producer{ID: v.s.opt.producerName()}, ownership.PerName
}

func (v *clusterView) SavedProducer(_ context.Context, state []byte) (p ownership.Producer, _ error) {
	if len(state) > 0 {
		p.ID = v.s.opt.producerName()
	}
	return p, nil
}

// attribute sets Own, Peer and FromSink from a message's Producer and Time.
func (s *Sink) attribute(ctx context.Context, own *ownership.Claim, m *sink.Record) error {
	m.Own, m.Peer = own.Wrote("", m.Producer, m.Time), false
	m.FromSink = isSinkName(m.Producer)
	if m.Own || !m.FromSink {
		return nil
	}
	claims, err := s.claimsOf(ctx, m.Producer)
	m.Own, m.Peer = claims.Attribute(own, "", m.Producer, m.Time, time.Now())
	return err
}

func isSinkName(producer string) bool { return strings.Count(producer, "/") >= 2 }

const claimCacheTime = time.Minute

// claimCache holds the markers of other sinks, by producer name.
type claimCache struct {
	mu         sync.Mutex
	expires    time.Time
	byProducer map[string]ownership.Claims
}

// claimsOf reads a producer's marker, if that is in this sink's marker namespace.
func (s *Sink) claimsOf(ctx context.Context, producer string) (ownership.Claims, error) {
	cache := &s.claims
	cache.mu.Lock()
	defer cache.mu.Unlock()
	if now := time.Now(); now.After(cache.expires) {
		cache.byProducer, cache.expires = map[string]ownership.Claims{}, now.Add(claimCacheTime)
	}
	if _, known := cache.byProducer[producer]; !known {
		marker := markerClient{client: s.marker.client}
		defer marker.reset()
		value, err := marker.read(ctx, s.opt.markerTopicOf(producer))
		if err != nil && !errors.Is(err, sink.ErrMarkerUnavailable) {
			return nil, err
		}
		cache.byProducer[producer] = ownership.ParseMarker(value)
	}
	return cache.byProducer[producer], nil
}
