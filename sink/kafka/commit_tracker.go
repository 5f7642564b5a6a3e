package kafka

import (
	"crypto/rand"
	"encoding/hex"
	"encoding/json"
	"sync"
	"time"

	"github.com/binlogmq/binlogmq/sink"
)

// commitTracker records which messages are committed and acknowledged in
// transactional delivery. It outlives sessions and is safe for concurrent use.
type commitTracker struct {
	owner string // of this process, as cursor records name it

	mu      sync.Mutex
	state   producerState
	acked   messageSeq // by the owner
	highest messageSeq // last message known to be committed in this series
	claimed bool       // this process has committed a cursor record
	taken   *takeover

	total int64      // messages accepted
	last  messageSeq // the last of them
	marks []markAt
}

// markAt maps a result of Sink.Mark to its message.
type markAt struct {
	n int64
	m messageSeq
}

func newCommitTracker() *commitTracker {
	var id [8]byte
	rand.Read(id[:]) //nolint:errcheck // cannot fail
	return &commitTracker{owner: hex.EncodeToString(id[:])}
}

func (ct *commitTracker) begin(t producerState, acked, committed messageSeq, taken *takeover) {
	ct.mu.Lock()
	defer ct.mu.Unlock()
	ct.state, ct.acked, ct.highest, ct.taken = t, acked, committed, taken
	ct.marks = nil
}

func (ct *commitTracker) accept(m messageSeq) {
	ct.mu.Lock()
	ct.total, ct.last = ct.total+1, m
	ct.mu.Unlock()
}

func (ct *commitTracker) mark() int64 {
	ct.mu.Lock()
	defer ct.mu.Unlock()
	if n := len(ct.marks); ct.total > 0 && (n == 0 || ct.marks[n-1].n < ct.total) {
		ct.marks = append(ct.marks, markAt{ct.total, ct.last})
	}
	return ct.total
}

func (ct *commitTracker) acknowledge(n int64) {
	ct.mu.Lock()
	defer ct.mu.Unlock()
	i := 0
	for ; i < len(ct.marks) && ct.marks[i].n <= n; i++ {
		ct.acked = ct.marks[i].m
	}
	ct.marks = append(ct.marks[:0], ct.marks[i:]...)
}

func (ct *commitTracker) append(dst []byte) []byte {
	ct.mu.Lock()
	t := ct.state
	if ct.acked.set {
		t.Sequence, t.Sub = &ct.acked.sequence, ct.acked.sub
	}
	b, err := json.Marshal(&t)
	ct.mu.Unlock()
	if err != nil { // strings and numbers only
		panic(err)
	}
	return append(dst, b...)
}

// committed records a commit up to m.
func (ct *commitTracker) committed(m messageSeq) {
	ct.mu.Lock()
	defer ct.mu.Unlock()
	ct.claimed = true
	if m.set {
		ct.highest = m
	}
}

// replayed returns a function that reports whether all messages committed so
// far have been acknowledged.
func (ct *commitTracker) replayed() func() bool {
	ct.mu.Lock()
	defer ct.mu.Unlock()
	target := ct.highest
	return func() bool {
		ct.mu.Lock()
		defer ct.mu.Unlock()
		return !ct.acked.less(target)
	}
}

// record returns the cursor record for a commit up to m.
func (ct *commitTracker) record(topic string, m messageSeq) sink.Ref {
	ct.mu.Lock()
	r := cursorRecord{Version: cursorVersion, Generation: ct.state.Generation, Owner: ct.owner, Time: time.Now().UnixMilli()}
	ct.mu.Unlock()
	if m.set {
		r.Sequence, r.Sub = &m.sequence, m.sub
	}
	b, err := json.Marshal(&r)
	if err != nil {
		panic(err)
	}
	return sink.NewSlab(sink.Message{Topic: topic, Key: cursorKey, Value: b}).At(0)
}
