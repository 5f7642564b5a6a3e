package ownership

import (
	"maps"
	"math"
	"slices"
	"sync"
)

// End returns the sum of the Ends, or -1 if one is unknown.
func (s *TopicState) End() (sum int64) {
	for _, end := range s.Ends {
		if end < 0 {
			return -1
		}
		sum += end
	}
	return sum
}

// Confirmed says how far the partitions of a topic must reach.
type Confirmed struct {
	ends        map[int32]int64 // as in TopicState
	overwritten int64           // the losses that ends no longer reveals
}

// End returns how far a partition must reach, or 0.
func (c Confirmed) End(partition int32) int64 { return c.ends[partition] }

// Shortfall measures the confirmed messages that a topic has lost. ends must be newer than c.
func (c Confirmed) Shortfall(ends []int64) int64 {
	lost := c.overwritten
	for partition, end := range ends {
		if end >= 0 {
			lost += max(0, c.ends[int32(partition)]-end)
		}
	}
	return lost
}

// Confirmations collects a Confirmed for each topic. The zero value is ready, and it is safe for concurrent use.
type Confirmations struct {
	mu      sync.Mutex
	topics  map[string]*Confirmed
	changed map[string]bool // see TakeChanged
}

// Unordered says that a confirmation need not follow the previous one.
const Unordered = math.MaxInt64

// Add notes that the broker has stored a partition's next messages from first up to end. If they
// may repeat earlier ones, first is [Unordered].
func (c *Confirmations) Add(topic string, partition int32, first, end int64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	t := c.edit(topic)
	t.overwritten += max(0, t.ends[partition]-first)
	t.ends[partition] = end
}

// Lower accepts that a partition has lost its messages from end up to confirmed. It does
// nothing if the broker has confirmed another batch since.
func (c *Confirmations) Lower(topic string, partition int32, confirmed, end int64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if t := c.edit(topic); t.ends[partition] == confirmed && end < confirmed {
		t.overwritten += confirmed - end
		t.ends[partition] = end
	}
}

// End is Of(topic).End(partition), without the copy.
func (c *Confirmations) End(topic string, partition int32) int64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	if t := c.topics[topic]; t != nil {
		return t.End(partition)
	}
	return 0
}

// Topics returns the sorted names of the topics with confirmations.
func (c *Confirmations) Topics() []string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Sorted(maps.Keys(c.topics))
}

// TakeChanged passes a copy of the ends of each topic that has changed since the last call. visit must not use c.
func (c *Confirmations) TakeChanged(visit func(topic string, ends map[int32]int64)) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for topic := range c.changed {
		visit(topic, maps.Clone(c.topics[topic].ends))
	}
	clear(c.changed)
}

// Of returns a copy of a topic's Confirmed.
func (c *Confirmations) Of(topic string) Confirmed {
	c.mu.Lock()
	defer c.mu.Unlock()
	if t := c.topics[topic]; t != nil {
		return Confirmed{maps.Clone(t.ends), t.overwritten}
	}
	return Confirmed{}
}

// AddLoss notes that a topic lacks confirmed messages, which later ones may hide.
func (c *Confirmations) AddLoss(topic string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.edit(topic).overwritten++
}

func (c *Confirmations) edit(topic string) *Confirmed {
	if c.topics == nil {
		c.topics = map[string]*Confirmed{}
		c.changed = map[string]bool{}
	}
	c.changed[topic] = true
	if c.topics[topic] == nil {
		c.topics[topic] = &Confirmed{ends: map[int32]int64{}}
	}
	return c.topics[topic]
}
