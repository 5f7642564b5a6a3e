package state

import (
	"context"
	"errors"
	"slices"
	"strconv"
	"strings"

	"github.com/binlogmq/binlogmq/bridge"
	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/control/factory"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/internal/lib/tablefilter"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
	"github.com/binlogmq/binlogmq/meta"
)

// Without system_versioned, a destination publishes current rows, but all that is hashed or
// stored says live, the default of release 0.9. An upgrade therefore starts no epoch. The two
// differ only for tables with declared periods, so only on MariaDB a document records that
// the stored value means current.
const currentRowsDocument = "current-rows"

// LoadCurrentRows reports whether the stored value live means current.
func LoadCurrentRows(ctx context.Context, store Store, destination string) (current bool, _ error) {
	err := loadJSON(ctx, store, destination, currentRowsDocument, &current)
	if errors.Is(err, meta.ErrDamaged) {
		return false, nil // the next start looks at the tables again
	}
	return current, err
}

// onMariaDB relies on MariaDB's servers being named by their numeric IDs.
func onMariaDB(at event.Position) bool {
	id, _, _ := strings.Cut(at.ServerUUID, "@")
	_, err := strconv.ParseUint(id, 10, 32)
	return err == nil || at.GTIDs.IsMariaDB()
}

func (cursors Cursors) onMariaDB() bool {
	return slices.ContainsFunc(cursors, func(c Cursor) bool { return c.HasPosition() && onMariaDB(c.Record.Cursor.Position) })
}

func (cursors Cursors) loadCurrentRows(ctx context.Context, store Store, destination string) (bool, error) {
	if !cursors.onMariaDB() {
		return false, nil
	}
	return LoadCurrentRows(ctx, store, destination)
}

// versioned returns the stored value of system_versioned, or "" if it is unknown.
func (cursors Cursors) versioned(d *config.Destination) string {
	saved, newest := cursors.newest(d)
	if newest == nil {
		return ""
	}
	lists := append(tablefilter.Spellings(d.Tables), d.Tables)
	for _, sub := range saved.Subscriptions {
		if recipe := sub.LastRecipe(); recipe != nil {
			lists = append(lists, recipe.Tables)
		}
	}
	for _, value := range []string{config.VersionedLive, config.VersionedCurrent, config.VersionedRaw} {
		if slices.ContainsFunc(lists, func(tables []string) bool { return Capture(tables, value) == newest.Capture }) {
			return value
		}
	}
	return ""
}

// KeepVersioned returns d, or a copy that says or omits system_versioned: current as the
// saved state does. Adding or removing that line then starts no epoch.
func KeepVersioned(ctx context.Context, store Store, d *config.Destination) (*config.Destination, error) {
	cursors, err := ListCursors(ctx, store, d.Name)
	if err != nil {
		return nil, err
	}
	currentRows, err := cursors.loadCurrentRows(ctx, store, d.Name)
	return cursors.keepVersioned(d, currentRows), err
}

func (cursors Cursors) keepVersioned(d *config.Destination, currentRows bool) *config.Destination {
	kept := *d
	liveIsCurrent := currentRows || !cursors.onMariaDB()
	switch stored := cursors.versioned(d); {
	case d.Versioned == "" && stored == config.VersionedCurrent:
		kept.Versioned = config.VersionedCurrent
	case d.Versioned == config.VersionedCurrent && stored == config.VersionedLive && liveIsCurrent:
		kept.Versioned = ""
	default:
		return d
	}
	return &kept
}

// ReplayVersioned returns the system_versioned that saved output settings ran with.
func (d *Destination) ReplayVersioned(r *bridge.Recipe) string {
	value := factory.Versioned(r)
	if value == config.VersionedLive && d.hasCurrentRows() {
		return ""
	}
	return value
}

func (d *Destination) hasCurrentRows() bool { return d.currentRows != nil && d.currentRows.Load() }

// changesLive reports whether the file gives the stored value live another meaning than it has.
func (d *Destination) changesLive() bool {
	if d.hasCurrentRows() {
		return d.Config.Versioned == config.VersionedLive
	}
	return d.Config.Versioned == ""
}

// CheckVersioned returns the stop of a destination whose rows would change although its stored
// settings do not. It is the destination that stops, because its subscribers share the ordinals.
func (d *Destination) CheckVersioned(ctx context.Context, declaredPeriods func(context.Context) ([]tablename.Ref, error)) error {
	if !d.changesLive() {
		return nil
	}
	cursors, err := d.ListCursors(ctx)
	if err != nil || !cursors.onMariaDB() || cursors.versioned(d.Config) != config.VersionedLive || !slices.ContainsFunc(cursors, mayHavePublished) {
		return err
	}
	tables, err := declaredPeriods(ctx)
	switch {
	case err != nil || len(tables) == 0:
		return err
	case d.hasCurrentRows():
		return errcode.EngineDefaultChanged.Errorf("pipeline %s has published only the current rows of %s, so it cannot return to system_versioned: live",
			d.Config.Name, tables[0].Name).
			WithFix("remove that line, or use raw for history rows")
	}
	return factory.VersionedChange(config.VersionedLive, config.VersionedCurrent).Stop("pipeline "+d.Config.Name, tables)
}

func mayHavePublished(c Cursor) bool {
	_, isSink := c.Sink()
	return c.HasPosition() && (!isSink || len(c.Record.Cursor.State) > 0)
}

// RecordVersioned must follow a successful [Destination.CheckVersioned] before anyone
// subscribes. end is a position of the source.
func (d *Destination) RecordVersioned(ctx context.Context, end event.Position) error {
	if !d.changesLive() || !onMariaDB(end) {
		return nil
	}
	return errcode.StateAccess.Wrap(d.SetCurrentRows(ctx, d.Config.Versioned == ""))
}

// SetCurrentRows saves the result of [LoadCurrentRows].
func (d *Destination) SetCurrentRows(ctx context.Context, current bool) error {
	if current == d.hasCurrentRows() {
		return nil
	}
	if err := saveJSON(ctx, d.Store, d.Config.Name, currentRowsDocument, current); err != nil {
		return err
	}
	d.currentRows.Store(current)
	return nil
}
