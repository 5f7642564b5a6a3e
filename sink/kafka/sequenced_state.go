package kafka

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"time"

	"github.com/binlogmq/binlogmq/sink/internal/statecodec"
)

// stateVersion is the format version of an encoded sequencedState. Version 1
// has no recovery time, and only acked, lag and shared for each partition.
const stateVersion = 2

// Flags of an encoded partition.
const (
	flagShared = 1 << iota
	flagIdle
	flagRecovering // a crashed run may have stored unacknowledged messages
	flagRebased    // the base follows
	flagsEnd
)

var errState = errors.New("the sink state in the saved position is corrupt")

// sequencedState is the state that sequenced delivery saves with the cursor.
type sequencedState struct {
	id producerIdentity
	// recoveredAt is when the run after the latest crash started, in Unix
	// milliseconds. No crashed run has sent a change that was committed later.
	recoveredAt int64
	topics      []*topicState // sorted by name
}

// resume prepares a parsed state for a new run. drained means that the previous
// run had all its messages acknowledged. Idle flags are only used if canSave is
// set, because they must be cleared durably before the next send.
func (s *sequencedState) resume(drained, canSave bool, now time.Time) {
	for _, t := range s.topics {
		for i := range t.partitions {
			switch p := &t.partitions[i]; {
			case p.recovering:
				if !drained {
					s.recoveredAt = now.UnixMilli()
				}
			case canSave && (p.idle || drained):
				p.idle = true
			default:
				p.idle, p.recovering = false, true
				s.recoveredAt = now.UnixMilli()
			}
		}
	}
}

// encodeHeader appends what precedes the topics.
func (s *sequencedState) encodeHeader(dst []byte) []byte {
	dst = append(dst, stateVersion)
	for _, text := range []string{s.id.cluster, s.id.deployment, s.id.destination, s.id.sink} {
		dst = statecodec.AppendText(dst, text)
	}
	dst = binary.AppendUvarint(dst, uint64(s.id.producerID))
	dst = binary.AppendUvarint(dst, uint64(s.id.epoch))
	dst = binary.AppendUvarint(dst, uint64(s.recoveredAt))
	return binary.AppendUvarint(dst, uint64(len(s.topics)))
}

func (t *topicState) encode(dst []byte) []byte {
	dst = statecodec.AppendText(dst, t.topic)
	dst = binary.AppendUvarint(dst, uint64(len(t.partitions)))
	for i := range t.partitions {
		dst = t.partitions[i].encode(dst)
	}
	return dst
}

func (p *partitionState) encode(dst []byte) []byte {
	var flags byte
	if p.shared {
		flags |= flagShared
	}
	if p.idle {
		flags |= flagIdle
	}
	if p.recovering || p.contested || p.acked < p.inherited {
		flags |= flagRecovering
	}
	if p.base > 0 {
		flags |= flagRebased
	}
	dst = binary.AppendUvarint(dst, uint64(p.acked))
	dst = append(binary.AppendVarint(dst, p.lag), flags)
	if p.base > 0 {
		dst = binary.AppendUvarint(dst, uint64(p.base))
	}
	return dst
}

// parseState decodes a state of any known version.
func parseState(b []byte) (s sequencedState, err error) {
	if len(b) == 0 {
		return s, fmt.Errorf("%w: it is empty", errState)
	}
	version := b[0]
	if version < 1 || version > stateVersion {
		return s, unsupportedState(int(version), stateVersion)
	}
	r := statecodec.NewReader(b[1:])
	s.id = producerIdentity{cluster: r.Text(), deployment: r.Text(), destination: r.Text(), sink: r.Text()}
	s.id.producerID, s.id.epoch = int64(r.Number(math.MaxInt64)), int16(r.Number(math.MaxInt16))
	if version > 1 {
		s.recoveredAt = int64(r.Number(math.MaxInt64))
	}
	last := ""
	for range r.Number(r.Len()) {
		t := &topicState{topic: r.Text()}
		n := r.Number(r.Len() / 2)
		if r.Failed() || t.topic <= last || n == 0 {
			return sequencedState{}, fmt.Errorf("%w: topic %q with %d partitions", errState, t.topic, n)
		}
		last = t.topic
		t.partitions = make([]partitionState, n)
		for i := range t.partitions {
			t.partitions[i] = parsePartition(r, version)
		}
		s.topics = append(s.topics, t)
	}
	if !r.Done() {
		return sequencedState{}, fmt.Errorf("%w: invalid length or value", errState)
	}
	return s, nil
}

func unsupportedState(version, supported int) error {
	return fmt.Errorf("the sink state in the saved position has version %d, but this binlogmq supports up to version %d", version, supported)
}

func parsePartition(r *statecodec.Reader, version byte) partitionState {
	const limit = math.MaxInt64 / 2 // sums of two values must not overflow
	p := partitionState{acked: int64(r.Number(limit))}
	v := int64(r.Number(limit))
	if version == 1 {
		p.lag, p.shared = v>>1, v&1 != 0
	} else {
		p.lag = v>>1 ^ -(v & 1) // zigzag
		flags := r.Number(flagsEnd - 1)
		p.shared, p.recovering = flags&flagShared != 0, flags&flagRecovering != 0
		p.idle = flags&flagIdle != 0 && !p.recovering
		if flags&flagRebased != 0 {
			p.base = int64(r.Number(limit))
		}
	}
	p.stored, p.storedLag = max(p.acked, p.base), p.lag
	return p
}

// Describe summarizes a state that AppendState returned in sequenced delivery:
// the producer identity and the number of acknowledged messages.
func Describe(state []byte) (string, error) {
	s, err := parseState(state)
	if err != nil {
		return "", err
	}
	partitions, messages := 0, int64(0)
	for _, a := range s.topics {
		partitions += len(a.partitions)
		for i := range a.partitions {
			messages += a.partitions[i].acked
		}
	}
	return fmt.Sprintf("cluster %s, %s/%s/%s, producer id %d, epoch %d: %d messages acknowledged in %d partitions of %d topics",
		s.id.cluster, s.id.deployment, s.id.destination, s.id.sink, s.id.producerID, s.id.epoch, messages, partitions, len(s.topics)), nil
}
