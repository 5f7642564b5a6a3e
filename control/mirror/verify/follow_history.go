package verify

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/binlogmq/binlogmq/control/mirror/verify/message"
	"github.com/binlogmq/binlogmq/internal/lib/syntax/headername"
	"github.com/binlogmq/binlogmq/sink"
)

// maxListedMessages bounds the memory for a key that changes all the time (I9).
const maxListedMessages = 50_000

// KeyHistory is what a topic has retained of one key.
type KeyHistory struct {
	RowExists bool         `json:"row_exists"` // also if a filter drops it
	Messages  []KeyMessage `json:"messages"`   // oldest first
	Omitted   int64        `json:"omitted_messages,omitempty"`

	// Earlier counts the replaced messages that have values which the last message lacks.
	Earlier int64 `json:"earlier_messages"`
	Outbox  bool  `json:"outbox,omitempty"` // the messages are events, which replace nothing

	// ValuesRemain means that the last message is a delete that has the row's values.
	ValuesRemain bool `json:"values_remain,omitempty"`
}

// KeyMessage says where and when a message was published. It has no values but its key.
type KeyMessage struct {
	Topic     string    `json:"topic,omitempty"` // of an outbox event
	Partition int32     `json:"partition"`
	Offset    *int64    `json:"offset,omitempty"`     // Kafka
	MessageID string    `json:"message_id,omitempty"` // Pulsar: the ledger and the entry
	Time      time.Time `json:"time"`
	Committed time.Time `json:"committed,omitzero"` // if the message says so
	Op        string    `json:"op"`
	Changed   []string  `json:"changed,omitempty"` // the columns whose previous values an update has
	Seq       int64     `json:"seq,omitempty"`
	Key       string    `json:"key,omitempty"`
	Table     string    `json:"table,omitempty"` // only if the message names another table
	Part      string    `json:"part,omitempty"`
	Stub      bool      `json:"stub,omitempty"`
	Repair    string    `json:"repair,omitempty"`

	digests [2]keyDigest // of its key, and of the one before an update
	row     string       // a digest of its columns, or "" if it has no row
	order   [3]int64     // its sequence, sub-index and time, unless an earlier message of its partition has higher ones

	deletesValues bool // it is a delete with the row's last values
}

// Operations that codecs do not name.
const (
	opTombstone = "tombstone"
	opTruncate  = "truncate"
	opUnknown   = "unknown"
	opEvent     = "event"
)

// opNames translates the operations of all codecs.
var opNames = map[string]string{"insert": "insert", "c": "insert", "update": "update", "u": "update", "bootstrap-insert": "snapshot", "r": "snapshot"}

// newKeyMessage describes a record. value is the last one that was decoded, or nil if it cannot be.
func (s *environment) newKeyMessage(partition int32, r *sink.Record, key *message.Key, value *message.Value) KeyMessage {
	headers := map[string]string{}
	for _, h := range r.Headers {
		headers[h.Name] = printable(string(h.Value[:min(len(h.Value), maxLabelBytes)]))
	}
	m := KeyMessage{Partition: partition, Time: time.UnixMilli(r.Time).UTC(), Part: headers[headername.Part], Repair: headers[headername.Repair]}
	m.Key = printable(string(key.Text[:min(len(key.Text), maxLabelBytes)]))
	_, m.Stub = headers[headername.Stub]
	m.Seq, _ = strconv.ParseInt(headers[headername.Seq], 10, 64) // 0 without the header
	sub, _ := strconv.ParseInt(headers[headername.Sub], 10, 64)
	m.order = [3]int64{m.Seq, sub, r.Time}
	switch {
	case len(r.Value) == 0:
		m.Op = opTombstone
	case value == nil:
		m.Op = opUnknown
	case value.Kind == message.Delete:
		m.Op = "delete"
		m.deletesValues = s.format.Envelope != message.Flat || len(value.Row) > 0 // a flat one may be the text null
	case value.Kind == message.Truncate:
		m.Op = opTruncate
	case headers[headername.Snapshot] != "":
		m.Op = "snapshot"
	default:
		m.Op = cmp.Or(opNames[strings.ToLower(string(value.Op))], opNames[headers[headername.Op]], "upsert")
	}
	if value != nil && len(value.Table) > 0 {
		m.Table = string(value.Schema) + "." + string(value.Table)
	}
	if s.sink.Kafka != nil {
		m.Offset = new(r.Offset)
	} else {
		m.MessageID = fmt.Sprintf("%d:%d", r.Segment, r.Offset)
	}
	if value != nil && m.Op != opTombstone {
		m.Changed = value.Changed()
		m.row = rowDigest(value.Row)
		m.Committed = s.format.CommitTime()
	}
	if millis, err := strconv.ParseInt(headers["commit_time"], 10, 64); err == nil {
		m.Committed = time.UnixMilli(millis).UTC()
	}
	if m.Op == "snapshot" || m.Repair != "" { // no transaction produced it
		m.Committed = time.Time{}
	}
	return m
}

// messageList merges the messages of several partitions, and keeps the order within each.
type messageList struct {
	messages []KeyMessage
	reached  map[int32][3]int64 // the highest order in each partition
	omitted  int64
}

func (l *messageList) add(m KeyMessage) {
	if l.reached == nil {
		l.reached = map[int32][3]int64{}
	}
	if reached := l.reached[m.Partition]; slices.Compare(reached[:], m.order[:]) > 0 {
		m.order = reached
	}
	l.reached[m.Partition] = m.order
	// Only the last part of a split value can be decoded.
	for i := len(l.messages) - 1; m.Part != "" && m.Op != opUnknown && i >= 0; i-- {
		earlier := &l.messages[i]
		if earlier.Part == "" || earlier.Op != opUnknown || earlier.Seq != m.Seq {
			break
		}
		earlier.Op = m.Op
	}
	l.messages = append(l.messages, m)
	if len(l.messages) >= 2*maxListedMessages {
		l.sortAndTrim()
	}
}

func (l *messageList) sortAndTrim() {
	slices.SortStableFunc(l.messages, func(a, b KeyMessage) int { return slices.Compare(a.order[:], b.order[:]) })
	excess := max(0, len(l.messages)-maxListedMessages)
	l.messages = slices.Delete(l.messages, 0, excess)
	l.omitted += int64(excess)
}

func (l *messageList) historyOf(t *table, key *rowKey) *KeyHistory {
	l.sortAndTrim()
	h := &KeyHistory{RowExists: key.exists, Messages: []KeyMessage{}, Omitted: l.omitted}
	for _, m := range l.messages {
		if strings.EqualFold(m.Table, t.result.Table) {
			m.Table = ""
		}
		truncatesKey := m.Op == opTruncate && m.Table == "" && len(h.Messages) > 0
		if truncatesKey || key.digests[m.digests[0]] || key.digests[m.digests[1]] {
			h.Messages = append(h.Messages, m)
		}
	}
	h.Earlier = h.Omitted + countEarlier(h.Messages)
	h.ValuesRemain = len(h.Messages) > 0 && h.Messages[len(h.Messages)-1].deletesValues
	return h
}

// countEarlier returns KeyHistory.Earlier. A split value counts once, by its last part.
func countEarlier(messages []KeyMessage) (n int64) {
	for i, m := range messages[:max(0, len(messages)-1)] {
		next := messages[i+1]
		continues := m.Part != "" && next.Part != "" && next.Seq == m.Seq
		hasValues := m.Op != opTombstone && m.Op != opTruncate
		equalsLast := m.row != "" && m.row == messages[len(messages)-1].row && len(m.Changed) == 0
		if hasValues && !continues && !equalsLast {
			n++
		}
	}
	return n
}

func rowDigest(row []message.Field) string {
	if len(row) == 0 {
		return ""
	}
	digest := sha256.New()
	for _, f := range row {
		fmt.Fprintf(digest, "%q:%q,", f.Name, f.Value)
	}
	return string(digest.Sum(nil))
}

// hideKeys is for keys with a protected column, which messages have in clear with clear_key (I16).
func (r *Result) hideKeys() {
	const hidden = "(protected)"
	for _, f := range r.Findings {
		for i := range f.Examples {
			f.Examples[i].Key = hidden
		}
	}
	for i := 0; r.KeyHistory != nil && i < len(r.Messages); i++ {
		r.Messages[i].Key = hidden
	}
}
