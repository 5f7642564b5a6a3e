package state

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync"

	"github.com/binlogmq/binlogmq/bridge"
	"github.com/binlogmq/binlogmq/bridge/transform"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/meta"
)

const matchedDocument = "matched-rules"

// Matched holds the IDs of the protections that have ever matched a table; see
// [transform.Protection]. It also has those of the settings that have passed a first start,
// and of the destination's first sinks. It is safe for concurrent use.
type Matched struct {
	d      *Destination
	ids    sync.Map
	saving sync.Mutex
}

// LoadMatched reads the record. Without one, the rules of earlier releases count as matched. So
// load it before anything saves new rules, which would otherwise look as old after a restart.
func (d *Destination) LoadMatched(ctx context.Context) (*Matched, error) {
	m := &Matched{d: d}
	var ids []string
	err := loadJSON(ctx, d.Store, d.Config.Name, matchedDocument, &ids)
	if err != nil && !errors.Is(err, meta.ErrDamaged) { // a corrupt record only makes all rules new
		return nil, err
	}
	isFirst := err == nil && ids == nil
	if isFirst {
		if ids, err = d.earlierProtections(ctx); err != nil {
			return nil, err
		}
	}
	for _, id := range ids {
		m.ids.Store(id, true)
	}
	if isFirst {
		return m, m.save(ctx)
	}
	return m, nil
}

// earlierProtections returns the IDs of what the sinks and clients last ran with.
func (d *Destination) earlierProtections(ctx context.Context) ([]string, error) {
	var forClients transform.Rules
	err := loadJSON(ctx, d.Store, d.Config.Name, clientColumnsDocument, &forClients.Captured)
	if err != nil && !errors.Is(err, meta.ErrDamaged) {
		return nil, err
	}
	ids := transform.ProtectionIDs(forClients, nil)
	cursors, err := d.ListCursors(ctx)
	for _, c := range cursors {
		if c.Record == nil {
			continue
		}
		if _, isSink := c.Sink(); isSink {
			saved, _ := bridge.ParseState(c.Record.Cursor.State) // recovery reports the error
			if r := LastRecipe(saved); r != nil {
				ids = append(ids, transform.ProtectionIDs(r.Rules, slices.Concat(r.Tables, strings.Split(r.Filter, ",")))...)
			}
		} else if c.Record.Numbering.Capture == Capture(d.Config.Tables, d.Config.Versioned) {
			ids = append(ids, transform.ProtectionIDs(transform.Rules{}, d.Config.Tables)...)
		}
	}
	return ids, err
}

// Has reports whether a protection has matched.
func (m *Matched) Has(id string) bool {
	_, ok := m.ids.Load(id)
	return ok
}

// Add records protections. A failed save is only logged, because the next start asks the source again.
func (m *Matched) Add(ctx context.Context, ids ...string) {
	changed := false
	for _, id := range ids {
		_, had := m.ids.Swap(id, true)
		changed = changed || !had
	}
	if !changed {
		return
	}
	if err := m.save(ctx); err != nil {
		m.d.Log.Warn("cannot save which rules have matched a table", "destination", m.d.Config.Name, "error", errcode.Line(err))
	}
}

// save does nothing for a command that only inspects the state.
func (m *Matched) save(ctx context.Context) error {
	if m.d.Lease == nil {
		return nil
	}
	m.saving.Lock()
	defer m.saving.Unlock()
	ids := []string{} // null would mean that there is no record
	for id := range m.ids.Range {
		ids = append(ids, id.(string))
	}
	slices.Sort(ids)
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), Timeout)
	defer cancel()
	return saveJSON(ctx, m.d.Store, m.d.Config.Name, matchedDocument, ids)
}
