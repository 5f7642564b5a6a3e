package pulsar

import (
	"context"
	"maps"
	"net/http"
	"slices"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/binlogmq/binlogmq/sink/pulsar/wire"
)

// Held describes the messages that pulsar.hold keeps in one partition.
type Held struct {
	Partition string
	Messages  int64     // an estimate
	Oldest    time.Time // zero without messages
	Successor string    // another sink that published last, and may rely on the subscription
}

// ListHeld inspects the partitions of the topics and of a saved state.
func (s *Sink) ListHeld(ctx context.Context, state []byte, topics []string) ([]Held, error) {
	saved, _ := parseState(state) // without it, the topics suffice
	if !saved.held && s.opt.Hold == nil {
		return nil, nil
	}
	names := map[topicName]bool{}
	for partition := range saved.confirmed {
		names[topicOf(partition)] = true
	}
	for _, topic := range topics {
		if name, err := parseTopic(topic); err == nil {
			names[name] = true
		}
	}
	sorted := slices.SortedFunc(maps.Keys(names), func(a, b topicName) int { return strings.Compare(a.full, b.full) })
	held := make([][]Held, len(sorted))
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(maxConcurrentRecounts)
	for i, name := range sorted {
		group.Go(func() (err error) {
			held[i], err = s.holds.inspectTopic(ctx, name)
			return explain("cannot inspect the held messages of topic "+name.full, err, nil)
		})
	}
	err := group.Wait()
	return slices.Concat(held...), err
}

func (h *holdManager) inspectTopic(ctx context.Context, name topicName) (all []Held, _ error) {
	count, err := h.client.ExistingPartitions(ctx, name.full)
	if isMissing(err) {
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	for _, partition := range name.partitions(int32(count)) {
		held, err := h.inspect(ctx, partition)
		if err != nil && !isMissing(err) && !wire.Forbidden(err) { // then it could not hold any
			return nil, err
		}
		if held != nil {
			all = append(all, *held)
		}
	}
	return all, nil
}

// inspect returns nil if the partition has no subscription to remove.
func (h *holdManager) inspect(ctx context.Context, partition string) (*Held, error) {
	successor, err := h.successor(ctx, partition)
	if err != nil {
		return nil, err
	}
	if successor != "" {
		return &Held{Partition: partition, Successor: successor}, nil
	}
	backlog, err := h.client.CountHeld(ctx, partition)
	switch {
	case err != nil:
		return nil, err
	case backlog.Messages == 0 && h.opt.Hold == nil: // asking may have created the subscription
		return nil, h.client.EndHold(ctx, partition)
	}
	return &Held{Partition: partition, Messages: backlog.Messages, Oldest: backlog.Oldest}, nil
}

// successor returns the name of another sink that published last to a partition, or "".
func (h *holdManager) successor(ctx context.Context, partition string) (last string, err error) {
	_, err = h.client.Scan(ctx, partition, wire.From{Entries: 1}, func(e *wire.Stored) error {
		last = string(e.Producer)
		return nil
	})
	if err != nil || last == h.opt.producerName() || !isSinkName(last) {
		return "", err
	}
	return last, nil
}

// EndHolds deletes the subscriptions of pulsar.hold, except those that have a successor.
func (s *Sink) EndHolds(ctx context.Context, held []Held) error {
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(maxConcurrentRecounts)
	for _, h := range held {
		if h.Successor != "" {
			continue
		}
		group.Go(func() error {
			err := s.holds.client.EndHold(ctx, h.Partition)
			if isMissing(err) {
				return nil
			}
			return explain("cannot delete the subscription "+wire.HoldSubscription+" of topic "+h.Partition, err, nil)
		})
	}
	return group.Wait()
}

// RemoveMarker replaces the marker with rest and deletes its subscription, so that the
// broker's retention applies. If rest is empty, it also deletes the topic if it may.
func (s *Sink) RemoveMarker(ctx context.Context, rest string) error {
	name := s.opt.markerTopic()
	value, err := s.ReadMarker(ctx)
	register := s.marker.take()
	if err != nil || register == nil {
		return err
	}
	if value != rest {
		err = register.Write(ctx, s.opt.producerName(), rest)
	}
	if err == nil {
		err = register.Release(ctx)
	}
	if err == nil && rest == "" && s.admin != nil {
		if err := s.admin.deleteMarkerTopic(ctx, name); err != nil {
			s.opt.Logger.Debug("pulsar: leaving the empty marker topic to the broker", "topic", name.full, "error", err)
		}
	}
	return markerError(name, err)
}

// take disconnects, and returns the register that was last read, or nil.
func (m *markerClient) take() *wire.Register {
	m.mu.Lock()
	defer m.mu.Unlock()
	defer m.reset()
	return m.register
}

func (a *admin) deleteMarkerTopic(ctx context.Context, name topicName) error {
	exists, partitions, err := a.lookup(ctx, name)
	if !exists {
		return err
	}
	path := name.path()
	if partitions > 0 {
		path += "/partitions"
	}
	return a.do(ctx, http.MethodDelete, path+"?force=true", nil, nil) // the broker may still count our closed reader
}
