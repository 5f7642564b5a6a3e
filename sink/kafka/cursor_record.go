package kafka

import (
	"encoding/json"
	"fmt"

	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/sink/kafka/internal/wire"
)

// cursorVersion is the format version of cursorRecord and producerState.
const cursorVersion = 1

var cursorKey = []byte("cursor")

// cursorRecord is written in every Kafka transaction and says how far the sink
// has committed. It is authoritative; producerState may be older.
type cursorRecord struct {
	Version    int    `json:"v"`
	Generation int64  `json:"generation"`         // numbers the series of records; increases whenever a replay may differ
	Sequence   *int64 `json:"sequence,omitempty"` // of the last message committed; absent: none in this series
	Sub        uint16 `json:"sub,omitempty"`
	Owner      string `json:"owner"` // the process that wrote it
	Time       int64  `json:"time"`  // Unix milliseconds; informational
}

func (r *cursorRecord) messageSeq() messageSeq { return savedMessageSeq(r.Sequence, r.Sub) }

// savedMessageSeq converts the stored form of a messageSeq, in which nil means none.
func savedMessageSeq(sequence *int64, sub uint16) messageSeq {
	if sequence == nil {
		return messageSeq{}
	}
	return messageSeq{*sequence, sub, true}
}

func parseCursor(value []byte) (r cursorRecord, err error) {
	if err := json.Unmarshal(value, &r); err != nil {
		return r, stopError(errcode.KafkaCursorTopicInvalid, wire.PartitionID{}, fmt.Errorf("decode the cursor record: %w", err), "make sure that no other producer writes to the cursor topic")
	}
	if r.Version != cursorVersion {
		return r, stopError(errcode.KafkaCursorTopicInvalid, wire.PartitionID{}, fmt.Errorf("the cursor record has version %d, but this binlogmq supports version %d", r.Version, cursorVersion),
			"use the binlogmq version that wrote it")
	}
	return r, nil
}

// producerState is the state that transactional delivery saves with the cursor.
type producerState struct {
	Version     int    `json:"transactional"`
	Cluster     string `json:"cluster"` // Kafka's cluster id
	Deployment  string `json:"deployment"`
	Destination string `json:"destination"`
	Sink        string `json:"sink"`
	Generation  int64  `json:"generation"`
	Sequence    *int64 `json:"sequence,omitempty"` // of the last message acknowledged in this series
	Sub         uint16 `json:"sub,omitempty"`
}

func (t *producerState) messageSeq() messageSeq { return savedMessageSeq(t.Sequence, t.Sub) }

// isProducerState distinguishes a transactional state, or that of at_least_once, from a sequenced one.
func isProducerState(state []byte) bool { return len(state) > 0 && state[0] == '{' }

func parseProducerState(state []byte) (producerState, error) {
	var t producerState
	if err := json.Unmarshal(state, &t); err != nil {
		return t, fmt.Errorf("%w: %w", errState, err)
	}
	if t.Version != cursorVersion {
		return t, unsupportedState(t.Version, cursorVersion)
	}
	if t.Generation < 1 {
		return t, fmt.Errorf("%w: generation %d", errState, t.Generation)
	}
	return t, nil
}
