package operator

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/connector/schema"
	"github.com/binlogmq/binlogmq/control/recovery"
	"github.com/binlogmq/binlogmq/control/recovery/executor"
	"github.com/binlogmq/binlogmq/control/state"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/internal/lib/syntax/userfile"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
	"github.com/binlogmq/binlogmq/meta"
)

// maxExportBytes is far above an export with the default limit of pending snapshot chunks.
const maxExportBytes = 1 << 30

// ImportCursors saves the exported state of a destination, or of all for "".
func (o *Operator) ImportCursors(ctx context.Context, destination, path string) error {
	var all map[string]*imported
	f, err := userfile.Open(path, maxExportBytes)
	if errcode.Of(err) != "" {
		return err
	}
	if err == nil {
		defer f.Close()
		all, err = readExport(io.LimitReader(f, maxExportBytes))
	}
	if err != nil {
		return errcode.CLIImportInvalid.Errorf("cannot import %s: %w", path, err)
	}
	names := slices.DeleteFunc(slices.Sorted(maps.Keys(all)), func(name string) bool {
		return len(all[name].Cursors) == 0 || destination != "" && name != destination
	})
	if len(names) == 0 {
		return errcode.CLINotFound.Errorf("%s has no cursor of pipeline %q", path, destination)
	}
	for _, name := range names {
		if err := o.importDestination(ctx, name, all[name]); err != nil {
			return err
		}
	}
	return nil
}

// importDestination does not require that the destination is configured.
func (o *Operator) importDestination(ctx context.Context, name string, export *imported) error {
	var done string
	if len(export.Paused) > 0 {
		done += "Still paused: " + strings.Join(export.Paused, ", ") + ".\n"
	}
	if export.skipsRows {
		done += "Rows skipped by on_table_error stay skipped; binlogmq schema show lists the tables.\n"
	}
	done += fmt.Sprintf("Cursors imported: %d.", len(export.Cursors))
	d := &config.Destination{Name: name}
	if configured := o.Config.FindDestination(name); configured != nil { // for the records of outboxes
		d.Tables, d.Sinks = configured.Tables, configured.Sinks
	}
	return o.editCursors(ctx, d, func(_ *executor.Executor, editor recovery.Editor, saved *state.Saved) (*proposal, error) {
		w, err := editor.Import(export.Export)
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

// imported is the part of an export that belongs to one destination.
type imported struct {
	recovery.Export
	skipsRows bool // on_table_error has skipped rows
}

// readExport fails at the first byte that is not JSON, because the size limit may exceed the memory.
func readExport(r io.Reader) (map[string]*imported, error) {
	var all exported
	d := json.NewDecoder(r)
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
	byDestination := map[string]*imported{}
	of := func(name string) *imported {
		if byDestination[name] == nil {
			byDestination[name] = &imported{Paused: all.Paused[name], Drift: all.Drift[name], CurrentRows: slices.Contains(all.CurrentRows, name)}
		}
		return byDestination[name]
	}
	for i, raw := range all.Records {
		id, r, err := meta.DecodeRecord(raw)
		if err != nil {
			return nil, fmt.Errorf("record %d: %w", i+1, err)
		}
		m := of(id.Destination)
		at, found := slices.BinarySearchFunc(m.Cursors, id.Client, func(c recovery.Change, client string) int { return strings.Compare(c.ID.Client, client) })
		if found {
			return nil, fmt.Errorf("record %d: %s appears twice", i+1, id)
		}
		m.Cursors = slices.Insert(m.Cursors, at, recovery.Change{ID: id, Record: r})
	}
	for name, generation := range all.Generations {
		of(name).Generation = &generation
	}
	for _, l := range all.Snapshots {
		if of(l.Destination).Snapshots != nil {
			return nil, fmt.Errorf("the snapshots of pipeline %s appear twice", l.Destination)
		}
		of(l.Destination).Snapshots = l.Documents
	}
	for _, h := range all.Histories {
		m := of(h.Destination)
		if m.History != nil {
			return nil, fmt.Errorf("the schema history of pipeline %s appears twice", h.Destination)
		}
		history := schema.NewHistory(nil)
		if _, err := history.Adopt(h.History); err != nil {
			return nil, fmt.Errorf("the schema history of pipeline %s: %w", h.Destination, err)
		}
		m.History = h.History
		m.skipsRows, _ = history.PassesOver(tablename.Name{})
	}
	return byDestination, nil
}
