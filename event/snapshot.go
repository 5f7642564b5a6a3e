package event

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// Snapshot identifies the snapshot chunk that rows belong to. It is immutable.
type Snapshot struct {
	ID      string   `json:"id"`                // names the snapshot in its destination
	Chunk   int64    `json:"chunk"`             // 1-based chunk number, unique within the destination
	Clients []string `json:"clients,omitempty"` // client IDs of the receiving subscriptions; empty means all

	Reason string `json:"reason,omitempty"` // why a repair publishes the rows

	// Tombstones, if set, has an entry for each row. The rows are only placeholders for them.
	Tombstones []StoredKey `json:"tombstones,omitempty"`

	// Computed has the raw values of computed columns in the last messages of the rows that a repair deletes.
	Computed map[string][]byte `json:"computed,omitempty"`
}

// StoredKey is a message key as the topic of a table holds it.
type StoredKey struct {
	Partition int32  `json:"partition"`
	Key       []byte `json:"key"`
}

// For reports whether a subscription receives the rows. A nil Snapshot means
// binlog rows, which all subscriptions receive.
func (s *Snapshot) For(client string) bool {
	return s == nil || len(s.Clients) == 0 || slices.Contains(s.Clients, client)
}

// Append appends "ID/CHUNK", which identifies the chunk permanently within its
// destination.
func (s *Snapshot) Append(dst []byte) []byte {
	return strconv.AppendInt(append(append(dst, s.ID...), '/'), s.Chunk, 10)
}

// String returns "ID/CHUNK".
func (s *Snapshot) String() string { return string(s.Append(nil)) }

// ParseSnapshot parses "ID/CHUNK". Clients stays empty.
func ParseSnapshot(text string) (Snapshot, error) {
	if id, chunk, _ := strings.CutLast(text, "/"); id != "" {
		if n, err := strconv.ParseInt(chunk, 10, 64); err == nil && n > 0 && chunk[0] != '+' && chunk[0] != '0' {
			return Snapshot{ID: id, Chunk: n}, nil
		}
	}
	return Snapshot{}, fmt.Errorf("invalid snapshot chunk %q: expected ID/NUMBER", text)
}

// Snapshot returns the event's snapshot chunk, or nil for binlog events.
func (e *Event) Snapshot() *Snapshot {
	if e.Txn == nil {
		return nil
	}
	return e.Txn.Snapshot
}
