package operator

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math"
	"slices"
	"strings"

	"github.com/binlogmq/binlogmq/connector/ddl"
	"github.com/binlogmq/binlogmq/connector/schema"
	"github.com/binlogmq/binlogmq/connector/snapshot"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/control/state"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/internal/lib/syntax/userfile"
	"github.com/binlogmq/binlogmq/meta"
)

// maxExportBytes is far above an export with the default limit of pending snapshot chunks.
const maxExportBytes = 1 << 30

// ImportCursors saves the exported state of a destination, or of all for "".
func (o *Operator) ImportCursors(ctx context.Context, destination, path string) error {
	var all *imported
	data, err := userfile.Read(path, maxExportBytes)
	if err == nil {
		all, err = readExport(data)
	}
	if errcode.Of(err) != "" && data == nil {
		return err
	}
	if err != nil {
		return errcode.CLIImportInvalid.Errorf("cannot import %s: %w; fix: use the unchanged output of binlogmq cursor export", path, err)
	}
	names := slices.DeleteFunc(destinationsOf(all.ids), func(name string) bool { return destination != "" && name != destination })
	if len(names) == 0 {
		return errcode.CLINotFound.Errorf("%s has no cursor of destination %q", path, destination)
	}
	for _, name := range names {
		if err := o.edit(ctx, name, func(store meta.Backend, _ meta.Lease) error { return o.importDestination(ctx, store, name, all) }); err != nil {
			return err
		}
	}
	return nil
}

func (o *Operator) importDestination(ctx context.Context, store state.Store, name string, all *imported) error {
	old, err := state.ListCursors(ctx, store, name)
	if err != nil {
		return err
	}
	ids := slices.DeleteFunc(slices.Clone(all.ids), func(id meta.Identity) bool { return id.Destination != name })
	if err := refuseRewinding(ctx, store, ids...); err != nil {
		return err
	}
	oldest := int64(math.MaxInt64)
	for _, id := range ids {
		r := all.records[id]
		if o.describeMove(id, old.Find(id), r.Cursor.Position); !r.Numbering.Detached {
			oldest = min(oldest, r.Cursor.Ordinal)
		}
	}
	o.printf("Only exactly-once sinks can deduplicate repeated changes.\nThe process that used these cursors must stay stopped.")
	if err := o.Confirm(); err != nil {
		return err
	}
	// First, so that no node runs the imported cursors with settings that they have left behind.
	if g, ok := all.generations[name]; ok {
		if err := g.Save(ctx, store, name); err != nil {
			return err
		}
	}
	if err := detachOthers(ctx, store, old, all); err != nil {
		return err
	}
	if err := state.NewSnapshotLog(store, name).Import(ctx, all.snapshots[name], oldest); err != nil {
		return err
	}
	if sinks := all.paused[name]; len(sinks) > 0 {
		pauses, err := state.LoadPauses(ctx, store, name)
		if err == nil {
			err = pauses.Set(ctx, true, sinks...)
		}
		if err != nil {
			return err
		}
		o.printf("Still paused: %s.", strings.Join(sinks, ", "))
	}
	if data := all.histories[name]; data != nil {
		history := state.NewHistory(store, name)
		if err := history.Load(ctx); err != nil {
			return err
		}
		if _, err := history.Adopt(data); err != nil {
			return fmt.Errorf("schema history of destination %s: %w", name, err)
		}
		if err := history.Save(ctx, event.Position{}); err != nil {
			return err
		}
		if skipped, _ := history.PassesOver(ddl.Name{}); skipped {
			o.printf("Rows skipped by on_table_error stay skipped; binlogmq schema show lists the tables.")
		}
	}
	if data := all.drift[name]; data != nil {
		if err := store.SaveDocument(ctx, name, state.DriftDocument, data); err != nil {
			return err
		}
	}
	for _, id := range ids {
		if err := store.Save(ctx, id, all.records[id]); err != nil {
			return err
		}
	}
	o.printf("Cursors imported: %d.", len(ids))
	return nil
}

// detachOthers takes the cursors that an import does not replace out of their
// numbering, which the imported ones need not share.
func detachOthers(ctx context.Context, store state.Store, old state.Cursors, all *imported) error {
	for _, c := range old {
		if c.Record == nil || all.records[c.ID] != nil {
			continue
		}
		c.Record.Numbering.ID, c.Record.Numbering.Detached = 0, true
		if err := store.Save(ctx, c.ID, c.Record); err != nil {
			return err
		}
	}
	return nil
}

// imported is a validated export.
type imported struct {
	ids         []meta.Identity // sorted
	records     map[meta.Identity]*meta.Record
	snapshots   map[string][]snapshot.Document // by destination
	paused      map[string][]string            // by destination
	generations map[string]state.Generation    // by destination
	histories   map[string][]byte              // by destination
	drift       map[string]json.RawMessage     // by destination
}

func readExport(data []byte) (*imported, error) {
	var all exported
	d := json.NewDecoder(bytes.NewReader(data))
	d.DisallowUnknownFields()
	if err := d.Decode(&all); err != nil {
		return nil, fmt.Errorf("invalid JSON: %w", err)
	}
	if _, err := d.Token(); err != io.EOF {
		return nil, errors.New("unexpected data after the JSON object")
	}
	if all.Version < 1 || all.Version > exportVersion {
		return nil, fmt.Errorf("format version %d is not supported, expected up to %d", all.Version, exportVersion)
	}
	m := &imported{generations: all.Generations, paused: all.Paused, drift: all.Drift, records: map[meta.Identity]*meta.Record{}, snapshots: map[string][]snapshot.Document{}, histories: map[string][]byte{}}
	for i, raw := range all.Records {
		id, r, err := meta.DecodeRecord(raw)
		if err != nil {
			return nil, fmt.Errorf("record %d: %w", i+1, err)
		}
		if m.records[id] != nil {
			return nil, fmt.Errorf("record %d: %s appears twice", i+1, id)
		}
		m.ids = append(m.ids, id)
		m.records[id] = r
	}
	meta.SortIdentities(m.ids)
	for _, l := range all.Snapshots {
		if m.snapshots[l.Destination] != nil {
			return nil, fmt.Errorf("the snapshots of destination %s appear twice", l.Destination)
		}
		m.snapshots[l.Destination] = l.Documents
	}
	for _, h := range all.Histories {
		if m.histories[h.Destination] != nil {
			return nil, fmt.Errorf("the schema history of destination %s appears twice", h.Destination)
		}
		if _, err := schema.NewHistory(nil).Adopt(h.History); err != nil {
			return nil, fmt.Errorf("the schema history of destination %s: %w", h.Destination, err)
		}
		m.histories[h.Destination] = h.History
	}
	return m, nil
}
