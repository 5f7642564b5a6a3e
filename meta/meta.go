package meta

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
)

// Identity names one subscription.
type Identity struct {
	Destination string
	Client      string // [A-Za-z0-9_.-]+; "1001" for Canal clients, "sink-<name>" for configured sinks
}

// String returns "destination/client".
func (id Identity) String() string { return id.Destination + "/" + id.Client }

// maxName bounds the names of destinations and clients, in bytes.
const maxName = 100

// Validate checks both names. Each must have 1 to 100 bytes. The client may
// contain only [A-Za-z0-9_.-], and the destination must be printable UTF-8.
func (id Identity) Validate() error {
	if err := validDestination(id.Destination); err != nil {
		return err
	}
	if id.Client == "" || len(id.Client) > maxName {
		return fmt.Errorf("pipeline %q: client name %.140q: must have 1 to %d characters", id.Destination, id.Client, maxName)
	}
	for i := range len(id.Client) {
		switch c := id.Client[i]; {
		case 'a' <= c && c <= 'z', 'A' <= c && c <= 'Z', '0' <= c && c <= '9', c == '_', c == '.', c == '-':
		default:
			return fmt.Errorf("pipeline %q: client name %q: only letters, digits and _ . - are allowed", id.Destination, id.Client)
		}
	}
	return nil
}

func validDestination(name string) error {
	if name == "" || len(name) > maxName {
		return fmt.Errorf("pipeline name %.140q: must have 1 to %d bytes", name, maxName)
	}
	if !utf8.ValidString(name) {
		return fmt.Errorf("pipeline name %q: not UTF-8", name)
	}
	if strings.ContainsFunc(name, func(r rune) bool { return r < ' ' || r == 0x7f }) {
		return fmt.Errorf("pipeline name %q: control characters are not allowed", name)
	}
	return nil
}

// Record is the saved state of one subscription. It is saved atomically.
type Record struct {
	Cursor     event.Cursor
	Filter     string    // the subscription's filter as its client gave it; "" = everything
	BatchFloor int64     // highest batch ID that may have been issued
	SavedAt    time.Time // when the record was written; for display only
	Skips      []Skip    // transactions that the operator chose to skip
	Numbering  Numbering
}

// Numbering says which count of a destination's changes a cursor's ordinal belongs
// to. Ordinals of different numberings cannot be compared. Records of versions
// before 0.3 have the zero value.
type Numbering struct {
	ID      int64  `json:"id"`      // rises with each numbering
	Capture string `json:"capture"` // identifies the settings that decide which rows count
	// Detached means that only the cursor's position is valid. It needs a new
	// ordinal before it can subscribe.
	Detached bool `json:"detached,omitempty"`
	// Unrepeatable means that the changes after a detached cursor cannot be read
	// again with their old ordinals.
	Unrepeatable bool `json:"unrepeatable,omitempty"`
}

// Skip marks a transaction that is not published. It takes a fixed number of
// ordinals, so that later ordinals are the same in every replay.
type Skip struct {
	GTID     string `json:"gtid"`
	Ordinals int64  `json:"ordinals"` // at least 1: the transaction's end
	// At names a transaction that has no GTID.
	At event.TxnID `json:"at,omitzero"`
}

// Transaction returns the skipped transaction.
func (s Skip) Transaction() event.TxnID {
	if gtid, err := event.ParseGTID(s.GTID); err == nil {
		return event.TxnID{GTID: gtid}
	}
	return s.At
}

// Clone returns a copy that shares no memory with r.
func (r *Record) Clone() *Record {
	c := *r
	c.Cursor.Position.GTIDs = r.Cursor.Position.GTIDs.Clone()
	if r.Cursor.State != nil {
		c.Cursor.State = append([]byte{}, r.Cursor.State...)
	}
	c.Skips = slices.Clone(r.Skips)
	return &c
}

// Errors that stores return, possibly wrapped.
var (
	// ErrDamaged means that a saved record or document is corrupt.
	ErrDamaged error = errcode.StateCorrupt.New("corrupt")
	// ErrNotFound means that no such record or document is saved.
	ErrNotFound = errors.New("no position is saved")

	// ErrFenced means that this process does not hold the lease. Nothing was
	// saved, and the process must stop the destination.
	ErrFenced error = errcode.StateLeaseLost.New("this process does not own the pipeline")
)

// Store saves records. It is safe for concurrent use by one process; calls for one identity
// are made one at a time. Save and Delete need the destination's [Lease].
type Store interface {
	// Load returns the saved record, or ErrNotFound. An unreadable record is
	// never reported as missing; the error names its location and the fix.
	Load(ctx context.Context, id Identity) (*Record, error)

	// Save replaces the record atomically. After success, the record survives a
	// crash of the process or the machine. Save does not retain r.
	Save(ctx context.Context, id Identity, r *Record) error

	// Delete removes the record. A missing record is not an error.
	Delete(ctx context.Context, id Identity) error

	// List returns the saved subscriptions of one destination, or of all when
	// destination is empty, sorted by destination and client.
	List(ctx context.Context, destination string) ([]Identity, error)
}
