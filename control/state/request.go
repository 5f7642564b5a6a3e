package state

import (
	"cmp"
	"crypto/rand"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/connector/snapshot"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/internal/lib/syntax/condition"
	"github.com/binlogmq/binlogmq/internal/lib/tablefilter"
)

// ErrNoSnapshot means that there is no snapshot to cancel.
var ErrNoSnapshot = errors.New("no snapshot is ordered")

// newRequest returns a request for the configured tables, with a unique ID.
func newRequest(d *config.Destination, reason string, clients []string) snapshot.Request {
	now := time.Now().UTC()
	name := map[string]string{
		snapshot.ReasonStart: "start", snapshot.ReasonLost: "lost", snapshot.ReasonAdded: "added", snapshot.ReasonFill: "added", snapshot.ReasonRepair: "repair",
	}[reason]
	name = cmp.Or(name, "ordered")
	var salt [4]byte
	_, _ = rand.Read(salt[:]) // never fails
	return snapshot.Request{
		ID: fmt.Sprintf("%s-%s-%x", name, now.Format("20060102T150405Z"), salt), Clients: clients, Tables: d.Snapshot.Tables, Where: d.Snapshot.Where, Reason: reason, At: now,
		Published: publishedTables(d, clients),
	}
}

// publishedTables returns the table patterns of the sinks among clients, or of all
// sinks if there are none. It returns nil if none of them limits its tables.
func publishedTables(d *config.Destination, clients []string) map[string][]string {
	published, limited := map[string][]string{}, false
	for i := range d.Sinks {
		s := &d.Sinks[i]
		if client := SinkID(d.Name, s.Name).Client; len(clients) == 0 || slices.Contains(clients, client) {
			published[client], limited = s.Tables, limited || len(s.Tables) > 0
		}
	}
	if !limited {
		return nil
	}
	return published
}

// NewSnapshotRequest validates an operator's request and fills in the
// configured defaults. Its errors wrap admin.ErrOrder.
func NewSnapshotRequest(d *config.Destination, o *admin.SnapshotOrder) (snapshot.Request, error) {
	return newSnapshotRequest(d, o, snapshot.MaxRepairBytes)
}

// NewAutomaticRequest is NewSnapshotRequest for auto_repair, whose requests need not all be saved.
func NewAutomaticRequest(d *config.Destination, o *admin.SnapshotOrder) (snapshot.Request, error) {
	return newSnapshotRequest(d, o, snapshot.MaxUnsavedRepairBytes(int(d.Snapshot.ChunkBytes)))
}

func newSnapshotRequest(d *config.Destination, o *admin.SnapshotOrder, maxRepairBytes int) (snapshot.Request, error) {
	fail := func(format string, args ...any) (snapshot.Request, error) {
		return snapshot.Request{}, errcode.SnapshotRequestRejected.Errorf("pipeline %s: %w: %w", d.Name, admin.ErrOrder, fmt.Errorf(format, args...))
	}
	if o.ID != "" || o.Reason != "" || o.At != "" {
		return fail("id, reason and at are read-only")
	}
	var clients []string
	for _, name := range o.Sinks {
		if d.FindSink(name) == nil {
			return fail("there is no sink %q", name)
		}
		clients = append(clients, SinkID(d.Name, name).Client)
	}
	if o.Repair != nil {
		repair, err := newRepair(d, o, maxRepairBytes)
		if err != nil {
			return fail("%w", err)
		}
		r := newRequest(d, snapshot.ReasonRepair, clients)
		r.Tables, r.Where, r.Published, r.Repair = nil, nil, nil, repair
		return r, nil
	}
	if err := tablefilter.Check(o.Tables); err != nil {
		return fail("%w", err)
	}
	r := newRequest(d, snapshot.ReasonOrdered, clients)
	if len(o.Tables) > 0 {
		r.Tables = o.Tables
	}
	wanted, err := tablefilter.New(r.Tables)
	if err = cmp.Or(err, condition.CheckAll(o.Where)); err != nil {
		return fail("%w", err)
	}
	if err := checkScope(d, o, wanted); err != nil {
		return fail("%w", err)
	}
	// For a request to all clients, the log decides, because it knows their cursors.
	if len(clients) > 0 && r.CheckScope() != nil {
		return fail("%w", errcode.Errorf("none of the tables %s is published by %s", patternsText(wanted), strings.Join(o.Sinks, " or ")).
			WithFix("request other tables or sinks, or add them to the sink's tables and reload"))
	}
	if len(o.Where) > 0 {
		where := map[string]string{}
		maps.Copy(where, r.Where)
		maps.Copy(where, o.Where)
		r.Where = where
	}
	return r, nil
}

var repairReason = regexp.MustCompile(`^[a-z_]{0,32}$`)

func newRepair(d *config.Destination, o *admin.SnapshotOrder, maxBytes int) (*snapshot.Repair, error) {
	wanted := o.Repair
	repair := &snapshot.Repair{Table: snapshot.SavedName{Schema: wanted.Schema, Table: wanted.Table}, Layout: wanted.Layout, Keys: wanted.Keys, Deletes: wanted.Deletes,
		Reason: wanted.Reason, Former: wanted.Former, Compared: wanted.Compared, Computed: wanted.Computed}
	for _, stored := range wanted.Tombstones {
		if stored.Partition < 0 || stored.Key == nil || len(o.Sinks) != 1 || len(wanted.Keys)+len(wanted.Deletes) > 0 {
			return nil, errors.New("tombstones need a key, a partition and exactly one sink, and cannot be combined with keys or deletes")
		}
		repair.Tombstones = append(repair.Tombstones, event.StoredKey(stored))
	}
	const maxNames = 1024 // bytes
	captured, err := tablefilter.New(d.Tables)
	switch {
	case err != nil:
		return nil, err
	case len(o.Tables) > 0 || len(o.Where) > 0:
		return nil, errors.New("repair cannot be combined with tables or where")
	case wanted.Schema == "" || wanted.Table == "" || wanted.Layout == "" || repair.Len() == 0 || len(wanted.Schema+wanted.Table+wanted.Layout) > maxNames:
		return nil, errors.New("repair needs a valid schema, table and layout, and keys or deletes")
	case len(wanted.Compared) > 0 && len(o.Sinks) != 1:
		return nil, errors.New("compared needs exactly one sink")
	case !repairReason.MatchString(wanted.Reason):
		return nil, errors.New("the reason of a repair may have only 32 lowercase letters and underscores")
	case repair.Size() > maxBytes:
		return nil, fmt.Errorf("repair has %d bytes of rows, and %d are allowed", repair.Size(), maxBytes)
	case !captured.MayTakeNamed(wanted.Schema + "." + wanted.Table):
		return nil, fmt.Errorf("%s.%s is not in the pipeline's tables", wanted.Schema, wanted.Table)
	}
	return repair, nil
}

// checkScope rejects patterns and conditions that can never match a table.
func checkScope(d *config.Destination, o *admin.SnapshotOrder, wanted *tablefilter.Filter) error {
	captured, err := tablefilter.New(d.Tables)
	if err != nil {
		return err
	}
	if out := captured.Outside(o.Tables); len(out) > 0 {
		return fmt.Errorf("%s is not in the pipeline's tables, %s: add it there and reload first", strings.Join(out, ", "), patternsText(captured))
	}
	for _, table := range slices.Sorted(maps.Keys(o.Where)) {
		if !wanted.MayTakeNamed(table) {
			return fmt.Errorf("the condition for %s is for a table that the snapshot does not read, as its tables are %s", table, patternsText(wanted))
		}
		if !captured.MayTakeNamed(table) {
			return fmt.Errorf("the condition for %s is for a table that is not in the pipeline's tables: add it there and reload first", table)
		}
	}
	return nil
}

func patternsText(f *tablefilter.Filter) string {
	if p := f.Patterns(); len(p) > 0 {
		return strings.Join(p, ", ")
	}
	return "all"
}
