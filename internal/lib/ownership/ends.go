package ownership

import (
	"maps"
	"math"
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
	mu     sync.Mutex
	topics map[string]*Confirmed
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
	}
	if c.topics[topic] == nil {
		c.topics[topic] = &Confirmed{ends: map[int32]int64{}}
	}
	return c.topics[topic]
}
