package verify

import (
	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/control/mirror/drift"
	"github.com/binlogmq/binlogmq/event"
)

// Request asks the stream to publish some rows of a table again, and to remove some keys.
type Request struct {
	Table   drift.SinkTable
	AllRows bool // it needs a snapshot, and the other fields are empty

	// These are as in snapshot.Repair.
	Layout, Former string
	Keys, Deletes  [][]byte
	Computed       map[string][]byte
	Tombstones     []event.StoredKey
	Compared       [][2]int64

	Charged int64 // the removals that count against max_deletes
}

// Send returns once the sink has published a request.
type Send func(*Request) error

// Order converts the request for the snapshot queue. Its messages will name the reason.
func (r *Request) Order(reason string) admin.SnapshotOrder {
	order := admin.SnapshotOrder{Sinks: []string{r.Table.Sink}}
	if r.AllRows {
		order.Tables = []string{r.Table.Pattern()}
		return order
	}
	order.Repair = &admin.SnapshotRepair{Schema: r.Table.Schema, Table: r.Table.Table, Reason: reason,
		Layout: r.Layout, Former: r.Former, Keys: r.Keys, Deletes: r.Deletes, Computed: r.Computed, Compared: r.Compared}
	for _, key := range r.Tombstones {
		order.Repair.Tombstones = append(order.Repair.Tombstones, admin.StoredKey(key))
	}
	return order
}
