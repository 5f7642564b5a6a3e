package operator

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/connector/ddl"
	"github.com/binlogmq/binlogmq/connector/schema"
	"github.com/binlogmq/binlogmq/connector/snapshot"
	"github.com/binlogmq/binlogmq/internal/control/recovery"
	"github.com/binlogmq/binlogmq/internal/control/recovery/executor"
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
		if err := o.importDestination(ctx, name, all); err != nil {
			return err
		}
	}
	return nil
}

// importDestination does not require that the destination is configured.
func (o *Operator) importDestination(ctx context.Context, name string, all *imported) error {
	export := all.of(name)
	var done string
	if len(export.Paused) > 0 {
		done += "Still paused: " + strings.Join(export.Paused, ", ") + ".\n"
	}
	if all.skipsRows[name] {
		done += "Rows skipped by on_table_error stay skipped; binlogmq schema show lists the tables.\n"
	}
	done += fmt.Sprintf("Cursors imported: %d.", len(export.Cursors))
	return o.editCursors(ctx, &config.Destination{Name: name}, func(_ *executor.Executor, editor recovery.Editor, saved *state.Saved) (*proposal, error) {
		w, err := editor.Import(export)
		if err != nil {
			return nil, err
		}
		for _, c := range export.Cursors {
			o.describeMove(c.ID, &saved.Find(c.ID.Client).Cursor, c.Record.Cursor.Position)
		}
		o.printf("Only exactly-once sinks can deduplicate repeated changes.\nThe process that used these cursors must stay stopped.")
		return &proposal{w, done}, nil
	})
}

// imported is a validated export.
type imported struct {
	ids         []meta.Identity // sorted
	records     map[meta.Identity]*meta.Record
	snapshots   map[string][]snapshot.Document // by destination
	paused      map[string][]string            // by destination
	generations map[string]state.Generation    // by destination
	histories   map[string][]byte              // by destination
	skipsRows   map[string]bool                // by destination: on_table_error has skipped rows
	drift       map[string]json.RawMessage     // by destination
}

// of returns the part that belongs to one destination.
func (m *imported) of(name string) recovery.Export {
	export := recovery.Export{Snapshots: m.snapshots[name], Paused: m.paused[name], History: m.histories[name], Drift: m.drift[name]}
	if g, ok := m.generations[name]; ok {
		export.Generation = &g
	}
	for _, id := range m.ids {
		if id.Destination == name {
			export.Cursors = append(export.Cursors, recovery.Change{ID: id, Record: m.records[id]})
		}
	}
	return export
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
	m := &imported{generations: all.Generations, paused: all.Paused, drift: all.Drift, records: map[meta.Identity]*meta.Record{}, snapshots: map[string][]snapshot.Document{}, histories: map[string][]byte{}, skipsRows: map[string]bool{}}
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
		history := schema.NewHistory(nil)
		if _, err := history.Adopt(h.History); err != nil {
			return nil, fmt.Errorf("the schema history of destination %s: %w", h.Destination, err)
		}
		m.histories[h.Destination] = h.History
		m.skipsRows[h.Destination], _ = history.PassesOver(ddl.Name{})
	}
	return m, nil
}
