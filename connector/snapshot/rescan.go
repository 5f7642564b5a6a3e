package snapshot

import (
	"context"
	"slices"
	"strings"

	"github.com/binlogmq/binlogmq/internal/lib/lists"
)

const (
	// maxAgain bounds Progress.Again, and the tables in state.Rescans.
	maxAgain = 1000

	// ofNothing is a Progress.Of that matches no settings, so all is read again.
	ofNothing = "-"
)

// rescan records a call of [Log.Again] for as long as a cursor move can restore
// progress from before it.
type rescan struct {
	Request string      `json:"request"`
	Before  int64       `json:"before"` // number of the next chunk at the time
	Tables  []SavedName `json:"tables"`
}

// Again durably marks tables, or all tables, for a rescan by request id,
// because they gained rows without row events. It returns ErrEnded if id is
// neither first in the queue nor paused.
func (l *Log) Again(ctx context.Context, id string, tables []SavedName, all bool) error {
	return l.change(ctx, func(v *view) error {
		s := v.state
		var p *Progress
		if len(s.Queue) > 0 && s.Queue[0].ID == id {
			s.Progress = s.progress()
			p = &s.Progress
			p.Step++
		} else if i := s.pausedIndex(id); i >= 0 {
			s.Paused = slices.Clone(s.Paused)
			p = &s.Paused[i].Progress
		} else {
			return ErrEnded
		}
		p.add(tables)
		p.Noted++
		recorded := len(tables)
		for _, r := range s.Rescans {
			recorded += 1 + len(r.Tables)
		}
		switch {
		case all || len(p.Again) > maxAgain:
			p.Of, p.Again = ofNothing, nil
		case v.lastOf(id) != 0 && recorded <= maxAgain:
			s.Rescans = append(slices.Clone(s.Rescans), rescan{Request: id, Before: v.next(), Tables: tables})
		}
		return l.saveState(ctx, v, s)
	})
}

// add marks tables for a rescan and discards their progress.
func (p *Progress) add(tables []SavedName) {
	p.Again = slices.Clone(p.Again)
	for _, t := range tables {
		p.Again = lists.AppendNew(p.Again, t)
		// The server may ignore case. If it does not, the other table restarts too.
		matches := func(o SavedName) bool {
			return strings.EqualFold(o.Schema, t.Schema) && strings.EqualFold(o.Table, t.Table)
		}
		p.Active = slices.Clone(p.Active)
		for i, active := range slices.Backward(p.Active) {
			if active.Table == t {
				p.Active = slices.Delete(p.Active, i, i+1)
			} else if matches(active.Table) {
				p.Active[i] = TableProgress{Table: active.Table}
			}
		}
		if p.Table != nil && matches(*p.Table) {
			p.Table, p.Key, p.Last, p.Most = nil, nil, nil, nil
		}
	}
}

// progressBefore returns the progress from which the rows of v.chunks[i] and of
// its request's later chunks are read again. It repeats every rescan since then,
// even a finished one, because its rows are in those chunks.
func (l *Log) progressBefore(ctx context.Context, v *view, i int) (Progress, error) {
	number, id := v.First+int64(i), v.chunks[i].request
	c, err := l.chunk(ctx, v.Life, number, &v.chunks[i])
	if err != nil {
		return Progress{}, err
	}
	p := c.Before
	for _, r := range v.Rescans {
		if r.Request == id && r.Before > number {
			p.add(r.Tables)
			p.Noted++
		}
	}
	latest, ok := v.progressOf(id)
	if !ok { // the request has ended
		last := v.passed(v.lastOf(id)) - 1
		if c, err = l.chunk(ctx, v.Life, v.First+int64(last), &v.chunks[last]); err != nil {
			return Progress{}, err
		}
		latest = c.After
		for _, r := range v.Rescans {
			if r.Request == id && r.Before > v.First+int64(last) {
				latest.Noted++
			}
		}
	}
	if latest.Noted != p.Noted || len(p.Again) > maxAgain { // the tables of some rescan are not recorded
		p.Of, p.Again, p.Noted = ofNothing, nil, max(p.Noted, latest.Noted)
	}
	return p, nil
}
