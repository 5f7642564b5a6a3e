package kafka

import (
	"context"
	"errors"
	"slices"
	"strconv"
	"time"

	"github.com/binlogmq/binlogmq/internal/lib/ownership"
	"github.com/binlogmq/binlogmq/sink"
	"github.com/binlogmq/binlogmq/sink/kafka/internal/wire"
)

// Ownership implements sink.Broker.
func (s *Sink) Ownership() ownership.Broker { return clusterView{s} }

// clusterView implements ownership.Broker.
type clusterView struct{ s *Sink }

func (v clusterView) Cluster(ctx context.Context) (c ownership.Cluster, err error) {
	err = v.s.retrier.do(ctx, "get cluster ID", func() (err error) {
		c.ID, err = v.askCluster(ctx)
		return err
	})
	return c, err
}

func (v clusterView) askCluster(ctx context.Context) (string, error) {
	res, err := askMetadata(ctx, v.s.admin, []string{})
	if err != nil {
		return "", err
	}
	return res.ClusterID, nil
}

func (v clusterView) Producer(ctx context.Context) (p ownership.Producer, scope ownership.Scope) {
	ses, err := v.s.session()
	if err != nil {
		return p, scope
	}
	select {
	case <-ses.identified:
	case <-ses.ctx.Done():
		return p, scope
	case <-ctx.Done():
		return p, scope
	}
	cluster, err := v.Cluster(ctx)
	if err != nil {
		return p, scope
	}
	switch v.s.o.Delivery {
	case Sequenced:
		scope = ownership.PerState
	case Transactional:
		scope = ownership.PerName
	}
	ses.mu.Lock()
	defer ses.mu.Unlock()
	return ownership.Producer{Cluster: cluster.ID, ID: producerName(ses.producerID)}, scope
}

// producerName is "" for a producer that is not idempotent.
func producerName(id int64) string {
	if id < 0 {
		return ""
	}
	return strconv.FormatInt(id, 10)
}

func (v clusterView) SavedProducer(ctx context.Context, state []byte) (p ownership.Producer, err error) {
	err = v.s.retrier.do(ctx, "find the saved producer ID", func() (err error) {
		p, err = v.askSavedProducer(ctx, state)
		return err
	})
	return p, err
}

// askSavedProducer ignores a corrupt state, which Restore reports.
func (v clusterView) askSavedProducer(ctx context.Context, state []byte) (p ownership.Producer, err error) {
	if saved, err := parseState(state); err == nil {
		return ownership.Producer{Cluster: saved.id.cluster, ID: producerName(saved.id.producerID)}, nil
	}
	if saved, err := parseProducerState(state); err == nil {
		p.Cluster = saved.Cluster
		p.ID, err = v.transactionalProducer(ctx, saved.Cluster)
		return p, err
	}
	return p, nil
}

// transactionalProducer returns the last writer of the cursor topic in a cluster, or "".
func (v clusterView) transactionalProducer(ctx context.Context, cluster string) (id string, err error) {
	if current, err := v.askCluster(ctx); err != nil || current != cluster {
		return "", err
	}
	err = v.s.logs.withLog(ctx, wire.PartitionID{Topic: v.s.o.cursorTopic(), Partition: 0}, func(l *wire.PartitionLog) error {
		end, err := l.Offset(wire.LatestOffset)
		if err != nil {
			return err
		}
		for b, err := range wire.ReadBatches(l, end-1, end) {
			if err != nil {
				return err
			}
			if b.Attributes()&wire.AttrTransactional != 0 {
				id = producerName(b.ProducerID)
			}
		}
		return nil
	})
	if errors.Is(err, ErrNoTopic) || errors.Is(err, wire.ErrNotReadable) || hasCode(err, wire.CodeTopicNotAuthorized) {
		return "", nil
	}
	return id, err
}

// attribution finds the writers of the batches in one scan.
type attribution struct {
	marker  *markerClient
	cluster string
	own     ownership.Claim

	others     ownership.Claims // of all markers; read only if a batch is not covered by own
	othersRead bool
}

func (v clusterView) newAttribution(ctx context.Context, c *sink.ScanCursor) (a *attribution, err error) {
	a = &attribution{marker: v.s.marker, own: c.Claim}
	if len(a.own.Producers) == 0 {
		saved, err := v.askSavedProducer(ctx, c.State)
		if err != nil {
			return nil, err
		}
		a.own.Add(saved, ownership.PerState)
	}
	a.cluster, err = v.askCluster(ctx)
	return a, err
}

// describe sets the fields of m that all records of a batch share.
func (a *attribution) describe(ctx context.Context, b *wire.BatchHeader, m *sink.Record) (err error) {
	m.Time, m.Producer = b.MaxTimestamp(), producerName(b.ProducerID)
	m.Own, m.Peer = a.own.Wrote(a.cluster, m.Producer, m.Time), false
	m.FromSink = m.Own
	if m.Own || m.Producer == "" {
		return nil
	}
	if !a.othersRead {
		if a.others, err = a.marker.allClaims(ctx); err != nil {
			return err
		}
		a.othersRead = true
	}
	m.Own, m.Peer = a.others.Attribute(&a.own, a.cluster, m.Producer, m.Time, time.Now())
	m.FromSink = slices.ContainsFunc(a.others, func(c ownership.Claim) bool { return c.Wrote(a.cluster, m.Producer, m.Time) })
	return nil
}
