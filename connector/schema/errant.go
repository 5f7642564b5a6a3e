package schema

import (
	"context"
	"slices"

	"github.com/binlogmq/binlogmq/event"
)

// forgive moves the history's positions to a new server by the rule that has moved the reader's
// start; see event.Errant. The handover then finds what the omitted statements did.
func (x *opener) forgive(former Supplier) error {
	errant := x.start.Fingerprint.Errant
	if errant == nil || x.op.Executed == nil {
		return nil
	}
	executed, err := x.op.Executed()
	if err != nil {
		return err
	}
	h := x.h
	h.mu.Lock()
	defer h.mu.Unlock()
	d := &h.defs
	ahead := d.at.GTIDs.Union(d.read.GTIDs).From(former.UUID).Subtract(executed) // the reader may not have come to these
	omitted := errant.Omitted.Union(ahead).Subtract(x.start.GTIDs)
	losesBase := !d.at.GTIDs.IsEmpty() && omitted.ContainsSet(d.at.GTIDs) // an empty set is not a position
	if d.read.GTIDs.IsEmpty() || losesBase {
		return nil
	}
	d.at.GTIDs = d.at.GTIDs.Subtract(omitted)
	d.read.GTIDs = d.read.GTIDs.Subtract(omitted).Union(errant.Forgiven().Intersect(x.start.GTIDs))
	if d.databases != nil {
		d.databases.At.GTIDs = d.databases.At.GTIDs.Subtract(omitted)
	}
	for n, list := range d.lists {
		for _, v := range list {
			v.GTIDs = v.GTIDs.Subtract(omitted)
		}
		d.touch(n)
		if d.dropVersions(n, func(_ int, v *version) bool { return !v.GTID.IsZero() && omitted.Contains(v.GTID) }) {
			h.servers.rewrites.Add(1)
		}
	}
	for _, list := range h.skips {
		for _, skip := range list {
			skip.From.GTIDs = skip.From.GTIDs.Subtract(omitted)
			if skip.Until != nil {
				skip.Until.GTIDs = skip.Until.GTIDs.Subtract(omitted)
			}
		}
	}
	h.saver.changed()
	return nil
}

// forgiveLineage keeps the steps that a change of server has added before a reader at start (I16).
func (h *History) forgiveLineage(start *event.Position) {
	omitted := start.Fingerprint.Errant.Copy().Omitted.Subtract(start.GTIDs)
	h.mu.Lock()
	defer h.mu.Unlock()
	l := &h.lineage
	l.mu.Lock()
	defer l.mu.Unlock()
	affected := func(s *step) bool { return s.At != nil && !s.At.GTIDs.Intersect(omitted).IsEmpty() }
	if !slices.ContainsFunc(l.steps, affected) {
		return
	}
	for _, s := range l.steps {
		if affected(s) {
			s.At.GTIDs = s.At.GTIDs.Subtract(omitted)
		}
	}
	l.set(l.steps)
	h.saver.changed()
}

// DeletedDomains returns the last transactions of the MariaDB domains that a source has deleted.
func (h *History) DeletedDomains(ctx context.Context) (event.GTIDSet, error) {
	err := h.Load(ctx)
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.servers.deleted.Clone(), err
}

// NoteDeletedDomains adds to [History.DeletedDomains], and saves the history.
func (h *History) NoteDeletedDomains(ctx context.Context, last event.GTIDSet) error {
	if err := h.Load(ctx); err != nil {
		return err
	}
	h.mu.Lock()
	if !h.servers.deleted.ContainsSet(last) {
		h.servers.deleted = h.servers.deleted.Union(last)
		h.saver.changed()
	}
	h.mu.Unlock()
	return h.Save(ctx, event.Position{})
}
