package kafka

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"sync"

	"github.com/binlogmq/binlogmq/internal/lib/encoding/paged"
	"github.com/binlogmq/binlogmq/internal/lib/ownership"
)

// endsState has the confirmed ends of an earlier run, by topic and partition. It is all the state
// of at_least_once. Transactional delivery has the same members in its producerState.
type endsState struct {
	Cluster string                     `json:"cluster"`
	Ends    map[string]map[int32]int64 `json:"ends,omitempty"`
}

// savedEnds encodes endsState.Ends. A save encodes only the topics that have changed.
type savedEnds struct {
	mu      sync.Mutex
	cluster string
	byTopic paged.Map[map[int32]int64]
}

// restoreEnds adds the ends of a state, unless they are of another cluster. It reports whether
// the state is JSON, as those of at_least_once and transactional delivery are.
func (s *Sink) restoreEnds(state []byte, cluster string) bool {
	s.savedEnds.mu.Lock()
	s.savedEnds.cluster = cluster
	s.savedEnds.mu.Unlock()
	var saved endsState
	if json.Unmarshal(state, &saved) != nil {
		return false
	}
	if saved.Cluster != cluster || s.restored { // a running sink knows newer ones
		return true
	}
	for topic, ends := range saved.Ends {
		for partition, end := range ends {
			s.confirmations.Add(topic, partition, ownership.Unordered, end)
		}
	}
	return true
}

// restoreConfirmations is restoreEnds for sequenced delivery, whose counts imply the ends.
func (s *Sink) restoreConfirmations(saved *sequencedState) {
	for _, t := range saved.topics {
		for i := range t.partitions {
			if p := &t.partitions[i]; p.acked > 0 && p.acked+p.lag > 0 {
				s.confirmations.Add(t.topic, int32(i), ownership.Unordered, p.acked+p.lag)
			}
		}
	}
}

// restoreAtLeastOnce is Restore for at_least_once. The state is fresh if it was that of
// another delivery mode, whose counts would not include this mode's messages.
func (s *Sink) restoreAtLeastOnce(ctx context.Context, state []byte) (fresh bool, err error) {
	cluster, err := clusterView{s}.Cluster(ctx)
	if err != nil {
		return false, err
	}
	isJSON := s.restoreEnds(state, cluster.ID)
	if !s.restored {
		s.restored = true
		s.checkEnds(ctx)
	}
	_, err = parseProducerState(state)
	wasTransactional := err == nil
	wasSequenced := len(state) > 0 && !isJSON
	return wasSequenced || wasTransactional, nil
}

// appendAtLeastOnce is AppendState for at_least_once.
func (s *Sink) appendAtLeastOnce(dst []byte) []byte {
	s.savedEnds.mu.Lock()
	state, _ := json.Marshal(endsState{Cluster: s.savedEnds.cluster}) // plain data
	s.savedEnds.mu.Unlock()
	return s.addEnds(append(dst, state...))
}

// addEnds adds endsState.Ends to the JSON object at the end of dst.
func (s *Sink) addEnds(dst []byte) []byte {
	e := &s.savedEnds
	e.mu.Lock()
	defer e.mu.Unlock()
	s.confirmations.TakeChanged(e.byTopic.Set)
	if e.byTopic.Len() == 0 {
		return dst
	}
	dst = append(bytes.TrimSuffix(dst, []byte("}")), `,"ends":{`...)
	dst = e.byTopic.Append(dst, func(dst []byte, _, topic string, ends map[int32]int64) []byte {
		key, _ := json.Marshal(topic)
		value, _ := json.Marshal(ends)
		return fmt.Appendf(dst, "%s:%s,", key, value)
	})
	return append(bytes.TrimSuffix(dst, []byte(",")), "}}"...)
}
