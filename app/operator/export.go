package operator

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"reflect"

	"github.com/binlogmq/binlogmq/connector/schema"
	"github.com/binlogmq/binlogmq/connector/snapshot"
	"github.com/binlogmq/binlogmq/control/state"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/meta"
)

// exportVersion is the version of the export format. Version 2 added the generations.
const exportVersion = 2

// exported is the export format. Records keep their stored form and checksum.
type exported struct {
	Version   int                 `json:"binlogmq_cursors"`
	Records   []json.RawMessage   `json:"records"`
	Snapshots []exportedLog       `json:"snapshots,omitempty"`
	Paused    map[string][]string `json:"paused,omitempty"` // sinks by destination

	Drift map[string]json.RawMessage `json:"drift,omitempty"` // documents by destination

	CurrentRows []string `json:"current_rows,omitempty"` // destinations; see state.LoadCurrentRows

	Generations map[string]state.Generation `json:"generations,omitempty"` // by destination
	// Only histories that record skipped rows are exported, because a replay must
	// skip the same rows (I5). The others are rebuilt after the import.
	Histories []exportedHistory `json:"schema_histories,omitempty"`
}

type exportedHistory struct {
	Destination string          `json:"destination"`
	History     json.RawMessage `json:"history"`
}

// exportedLog holds a destination's snapshot state, including pending chunks.
type exportedLog struct {
	Destination string              `json:"destination"`
	Documents   []snapshot.Document `json:"documents"`
}

// maxExportAttempts limits retries while a running process changes the state.
const maxExportAttempts = 10

// ExportCursors writes the state of a destination, or of all for "", as JSON. It
// writes nothing if any part is unreadable.
func (o *Operator) ExportCursors(ctx context.Context, destination string, w io.Writer) error {
	var all *exported
	location, err := o.inspect(ctx, func(ctx context.Context, store state.Store) (err error) {
		for range maxExportAttempts {
			all, err = exportOnce(ctx, store, destination)
			// A chunk that was just deleted looks like corruption.
			if errcode.Of(err) != errcode.CLISnapshotActive && !errors.Is(err, snapshot.ErrDamaged) {
				break
			}
		}
		return err
	})
	if err != nil {
		return err
	}
	if len(all.Records) == 0 {
		return errcode.CLINotFound.Errorf("no cursors to export in %s", location)
	}
	encoder := json.NewEncoder(w)
	encoder.SetIndent("", "  ")
	return encoder.Encode(all)
}

func exportOnce(ctx context.Context, store state.Store, destination string) (*exported, error) {
	cursors, err := state.ListCursors(ctx, store, destination)
	if err != nil {
		return nil, err
	}
	before, err := exportSnapshots(ctx, store, cursors.Destinations())
	if err != nil {
		return nil, err
	}
	if cursors, err = state.ListCursors(ctx, store, destination); err != nil || cursors.Err() != nil {
		return nil, errors.Join(err, cursors.Err())
	}
	all := &exported{Version: exportVersion, Generations: map[string]state.Generation{}, Paused: map[string][]string{}, Drift: map[string]json.RawMessage{}}
	names := cursors.Destinations()
	for _, c := range cursors {
		if err := state.NewRewind(store, c.ID).RequireInactive(ctx); err != nil { // the sink's state is with its rewind
			return nil, err
		}
		record, err := meta.EncodeRecord(c.ID, c.Record)
		if err != nil {
			return nil, err
		}
		all.Records = append(all.Records, record)
	}
	if all.Snapshots, err = exportSnapshots(ctx, store, names); err != nil {
		return nil, err
	}
	if !reflect.DeepEqual(before, all.Snapshots) {
		return nil, errcode.CLISnapshotActive.New("the snapshot state kept changing during the export").WithFix("retry, or stop binlogmq first")
	}
	// A history and drift are saved before cursors advance, so read them afterwards.
	for _, name := range names {
		if err := all.addDocuments(ctx, store, name); err != nil {
			return nil, err
		}
	}
	return all, nil
}

// addDocuments adds the state of a destination besides its cursors and snapshots.
func (all *exported) addDocuments(ctx context.Context, store state.Store, name string) error {
	generation, err := state.LoadGeneration(ctx, store, name)
	if err != nil {
		return err
	}
	if generation.Digest != "" {
		all.Generations[name] = generation
	}
	pauses, err := state.LoadPauses(ctx, store, name)
	if err != nil {
		return err
	}
	if sinks := pauses.Sinks(); len(sinks) > 0 {
		all.Paused[name] = sinks
	}
	currentRows, err := state.LoadCurrentRows(ctx, store, name)
	if err != nil {
		return err
	}
	if currentRows {
		all.CurrentRows = append(all.CurrentRows, name)
	}
	if data, err := store.LoadDocument(ctx, name, state.DriftDocument); err == nil {
		all.Drift[name] = data
	} else if !errors.Is(err, meta.ErrNotFound) {
		return err
	}
	return all.addHistory(ctx, store, name)
}

func exportSnapshots(ctx context.Context, store state.Store, names []string) (all []exportedLog, err error) {
	for _, name := range names {
		documents, err := snapshot.Export(ctx, &state.SnapshotStore{Store: store, Name: name})
		if err != nil {
			return nil, err
		}
		if len(documents) > 0 {
			all = append(all, exportedLog{name, documents})
		}
	}
	return all, nil
}

func (all *exported) addHistory(ctx context.Context, store state.Store, name string) error {
	data, err := (&state.HistoryStore{Store: store, Name: name}).Load(ctx)
	if err != nil || data == nil {
		return err
	}
	irreplaceable, err := schema.NewHistory(nil).Adopt(data)
	if err != nil {
		return errcode.StateCorrupt.Errorf("cannot read the schema history of pipeline %s: %w", name, err)
	}
	if irreplaceable { // it has skipped rows or lineage
		all.Histories = append(all.Histories, exportedHistory{name, data})
	}
	return nil
}
