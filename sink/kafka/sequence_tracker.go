package kafka

import (
	"cmp"
	"slices"
	"sync"

	"github.com/binlogmq/binlogmq/internal/lib/encoding/paged"
)

// producerIdentity identifies a sequenced sink to a cluster. It is saved before
// its first use, and every restart reuses its producer epoch. Two processes
// with one identity cannot write duplicates, because a message always has the
// same sequence.
type producerIdentity struct {
	cluster                       string // a producer ID is only valid in its own cluster
	deployment, destination, sink string
	producerID                    int64
	epoch                         int16
}

// topicState holds a topic's partitions. Their count is fixed at the first use,
// so that a replay sends each key to the same partition (I5).
type topicState struct {
	topic      string
	partitions []partitionState
}

// run counts consecutive messages that were published to one partition.
type run struct {
	c *partitionState
	n int64
}

// sequenceTracker counts the messages of a producer identity per partition. It
// outlives sessions and is safe for concurrent use. A session's mu is locked
// before the tracker's.
type sequenceTracker struct {
	mu sync.Mutex
	sequencedState
	byTopic  map[string]*topicState
	encoding paged.Map[*topicState]

	runs   []run // runs[head:] are published and unacknowledged
	head   int
	total  int64 // mark of the last published message
	marked int64 // mark of the last acknowledged message
}

// begin replaces the tracker's state.
func (b *sequenceTracker) begin(state sequencedState) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.sequencedState = state
	b.byTopic = make(map[string]*topicState, len(state.topics))
	b.encoding = paged.Map[*topicState]{}
	for _, t := range state.topics {
		b.track(t)
	}
	b.dropRuns()
}

// track indexes a topic. mu is held.
func (b *sequenceTracker) track(t *topicState) {
	b.byTopic[t.topic] = t
	b.encoding.Set(t.topic, t)
	for i := range t.partitions {
		t.partitions[i].topic = t.topic
	}
}

// touch must accompany each change of a partition, so that the next save has it. mu is held.
func (b *sequenceTracker) touch(p *partitionState) {
	if !p.encoded {
		return
	}
	p.encoded = false
	if t := b.byTopic[p.topic]; t != nil { // otherwise p is from before begin
		b.encoding.Set(t.topic, t)
	}
}

func (b *sequenceTracker) identity() producerIdentity {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.id
}

// topic returns nil if this producer identity has not used the topic.
func (b *sequenceTracker) topic(name string) *topicState {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.byTopic[name]
}

// open starts tracking a topic, unless it is already tracked.
func (b *sequenceTracker) open(name string, partitions []partitionState) *topicState {
	b.mu.Lock()
	defer b.mu.Unlock()
	if t := b.byTopic[name]; t != nil {
		return t
	}
	t := &topicState{topic: name, partitions: partitions}
	i, _ := slices.BinarySearchFunc(b.topics, name, func(t *topicState, name string) int { return cmp.Compare(t.topic, name) })
	b.topics = slices.Insert(b.topics, i, t)
	b.track(t)
	return t
}

// restart forgets unacknowledged messages, which a new session publishes again.
func (b *sequenceTracker) restart() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.dropRuns()
}

func (b *sequenceTracker) dropRuns() {
	clear(b.runs)
	b.runs, b.head = b.runs[:0], 0
	b.marked = b.total
}

// publish records published messages, in order.
func (b *sequenceTracker) publish(runs []run) {
	if len(runs) == 0 {
		return
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.head > 1024 && b.head > len(b.runs)/2 {
		n := copy(b.runs, b.runs[b.head:])
		clear(b.runs[n:])
		b.runs, b.head = b.runs[:n], 0
	}
	for _, r := range runs {
		b.total += r.n
	}
	b.runs = append(b.runs, runs...)
}

// mark returns the mark of the last published message.
func (b *sequenceTracker) mark() int64 {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.total
}

// acknowledge advances the partitions up to the mark.
func (b *sequenceTracker) acknowledge(mark int64) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for b.marked < mark && b.head < len(b.runs) {
		r := &b.runs[b.head]
		n := min(r.n, mark-b.marked)
		b.marked += n
		r.c.acknowledge(n)
		b.touch(r.c)
		if r.n -= n; r.n > 0 {
			continue
		}
		r.c = nil
		b.head++
	}
	if b.head == len(b.runs) {
		b.runs, b.head = b.runs[:0], 0
	}
}

// append appends the state as of the last acknowledged mark.
func (b *sequenceTracker) append(dst []byte) []byte {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.encoding.Append(b.encodeHeader(dst), func(dst []byte, _, _ string, t *topicState) []byte {
		for i := range t.partitions {
			t.partitions[i].encoded = true
		}
		return t.encode(dst)
	})
}
