package bridge

import (
	"encoding/binary"
	"hash/fnv"
	"maps"
	"math"

	"github.com/binlogmq/binlogmq/bridge/encode"
	"github.com/binlogmq/binlogmq/sink"
)

// Reconciliation fills gaps in a topic. A message that fills a gap arrives
// after newer messages of its key, so those must be published again, or
// consumers would keep the older value (I4: a key's messages are in order).
//
// Reconcile.Gaps maps the hash of a scope to the first message resent in it. A
// gap is saved before its message is sent, so a replay decides identically.

// Scopes of a gap, within one topic. They are part of a stored format.
const (
	keyScope       = "k"
	partitionScope = "p" // replaces keyScope once maxKeyGaps is reached
	truncateScope  = "t" // a resent TRUNCATE removes the rows of every key
	anyScope       = "a" // any resent row must be followed by later TRUNCATEs
)

// maxKeyGaps bounds the size of the saved state.
const maxKeyGaps = 2048

// mustSend reports whether reconciliation sends m, which the topic may already
// hold. Messages must be passed in binlog order.
func (rc *reconciler) mustSend(m sink.Ref, published, truncate bool) (send bool) {
	rc.saved.updateFields(func(st *State) (changed bool) {
		send, changed = st.Reconciling.mustSend(m, published, truncate)
		return changed
	})
	if send && published {
		rc.gapWarning.Do(func() {
			rc.o.Logger.Warn("filled a gap; republishing later changes to keep key order", "topic", m.Topic())
		})
	}
	return send
}

// mustSend also reports whether it recorded a gap. r may be nil.
func (r *Reconcile) mustSend(m sink.Ref, published, truncate bool) (send, recorded bool) {
	if r == nil || !r.KeepOrder {
		return !published, false
	}
	info := m.Info()
	position := info.Sequence*(encode.MaxSubIndex+1) + int64(info.SubIndex)
	afterGap := func(scope uint64) bool {
		first, ok := r.Gaps[scope]
		return ok && first < position
	}
	key := hash(keyScope+m.Topic(), m.Key())
	partition := hash(partitionScope+m.Topic(), binary.BigEndian.AppendUint32(nil, uint32(info.Partition)))
	truncated, anyKey := hash(truncateScope+m.Topic(), nil), hash(anyScope+m.Topic(), nil)
	if published && !afterGap(key) && !afterGap(partition) && !afterGap(truncated) && !(truncate && afterGap(anyKey)) {
		return false, false
	}
	scope := key
	if _, known := r.Gaps[key]; truncate {
		scope = truncated
	} else if !known && len(r.Gaps) >= maxKeyGaps {
		scope = partition
	}
	for _, s := range []uint64{scope, anyKey} {
		if first, known := r.Gaps[s]; !known || position < first {
			r.Gaps[s], recorded = position, true
		}
	}
	return true, recorded
}

// afterFirstGap returns a test for the sequences of messages that were sent after a gap
// was filled. Those are in order, also if a later epoch gives them other sequences.
func (r *Reconcile) afterFirstGap() func(sequence int64) bool {
	first := int64(math.MaxInt64)
	for _, position := range r.Gaps {
		first = min(first, position/(encode.MaxSubIndex+1))
	}
	return func(sequence int64) bool { return sequence >= first }
}

// clone returns a copy whose Gaps can be modified.
func (r *Reconcile) clone() *Reconcile {
	if r == nil {
		return nil
	}
	c := *r
	c.Gaps = map[uint64]int64{}
	maps.Copy(c.Gaps, r.Gaps)
	return &c
}

// hash is part of stored formats and must not change.
func hash(name string, data []byte) uint64 {
	h := fnv.New64a()
	h.Write([]byte(name + "\x00"))
	h.Write(data)
	return h.Sum64()
}
