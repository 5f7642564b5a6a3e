package operator

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/connector"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/control/recovery/executor"
	"github.com/binlogmq/binlogmq/internal/control/state"
	"github.com/binlogmq/binlogmq/meta"
)

// cursorPosition is the position of a saved or imported cursor.
type cursorPosition struct {
	id      meta.Identity
	filter  string
	at      event.Position // a transaction end
	known   bool           // the cursor is saved, so its ordinal is fixed
	ordinal int64
}

// withoutAbandoned omits the cursors of removed sinks, and of clients that have not
// connected since the source server changed.
func withoutAbandoned(d *config.Destination, positions []*cursorPosition, server string, out io.Writer) []*cursorPosition {
	return slices.DeleteFunc(slices.Clone(positions), func(p *cursorPosition) bool {
		why := ""
		switch isSink := strings.HasPrefix(p.id.Client, state.SinkPrefix); {
		case !p.known:
		case isSink && !slices.ContainsFunc(d.Sinks, func(s config.Sink) bool { return state.SinkID(d.Name, s.Name) == p.id }):
			why = "the sink is not configured"
		case !isSink && p.at.ServerUUID != server:
			why = "the client has not connected since the source server changed"
		}
		if why != "" {
			fmt.Fprintf(out, "Ignoring the cursor of %s: %s.\n", p.id, why)
		}
		return why != ""
	})
}

// compare orders positions in one server's binlog.
func (p *cursorPosition) compare(file string, offset uint64) int {
	return cmp.Or(cmp.Compare(event.FileNumber(p.at.File), event.FileNumber(file)), cmp.Compare(p.at.Offset, offset))
}

// numberPositions assigns ordinals by reading from the first position to the last.
// Positions with no transaction between them become equal.
func numberPositions(ctx context.Context, src *connector.Connector, positions []*cursorPosition) error {
	slices.SortStableFunc(positions, func(a, b *cursorPosition) int {
		if c := a.compare(b.at.File, b.at.Offset); c != 0 || a.known == b.known {
			return c
		}
		if a.known {
			return -1
		}
		return 1
	})
	for _, p := range positions {
		if p.at.ServerUUID != positions[0].at.ServerUUID || p.at.File == "" {
			return fmt.Errorf("the cursor of %s (%s) has no position in this server's binlog; fix: run binlogmq until the cursor is saved again, then rerun the command", p.id, state.PositionText(p.at))
		}
	}
	if slices.ContainsFunc(positions, func(p *cursorPosition) bool { return p.known && p.at.GTIDs.IsEmpty() }) {
		for _, p := range positions { // the destination does not use GTIDs
			p.at.GTIDs = event.GTIDSet{}
		}
	}
	counted := make([]int64, len(positions)) // relative to the first position
	begin := event.Cursor{Position: positions[0].at}
	last := begin
	last.Position.GTIDs = last.Position.GTIDs.Clone()
	next := 0
	// pass assigns the last commit to all positions up to file and offset.
	pass := func(file string, offset uint64) {
		for ; next < len(positions) && positions[next].compare(file, offset) <= 0; next++ {
			counted[next] = last.Ordinal
			if !positions[next].known {
				positions[next].at = last.Position
				positions[next].at.GTIDs = last.Position.GTIDs.Clone()
			}
		}
	}
	pass(last.Position.File, last.Position.Offset)
	if next < len(positions) {
		err := executor.ReadUpTo(ctx, src, begin, positions[len(positions)-1].at, func(events []*event.Event) error {
			for _, e := range events {
				switch e.Kind {
				case event.Begin:
					pass(e.Txn.File, e.Txn.Start) // covers a position in a file header
				case event.End:
					if next < len(positions) && positions[next].compare(e.File, e.Next) < 0 {
						return fmt.Errorf("no transaction ends at %s:%d, the position of %s", positions[next].at.File, positions[next].at.Offset, positions[next].id)
					}
					p := &last.Position
					p.File, p.Offset, p.ServerUUID, last.Ordinal = e.File, e.Next, e.Txn.ServerUUID, e.Ordinal
					p.GTIDs.Add(e.Txn.GTID)
					if pass(e.File, e.Next); next == len(positions) {
						return executor.ErrFound
					}
				}
			}
			return nil
		})
		switch {
		case errors.Is(err, executor.ErrEndReached):
			pass(positions[len(positions)-1].at.File, positions[len(positions)-1].at.Offset)
		case err != nil && !errors.Is(err, executor.ErrFound):
			return err
		}
	}
	return assignOrdinals(positions, counted)
}

// assignOrdinals turns relative counts into ordinals. All saved cursors must agree
// on the shift.
func assignOrdinals(positions []*cursorPosition, counted []int64) error {
	shift, fixed := int64(0), (*cursorPosition)(nil)
	for i, p := range positions {
		if !p.known {
			continue
		}
		s := p.ordinal - counted[i]
		if fixed != nil && s != shift {
			return fmt.Errorf("the number of changes between the cursors of %s and %s differs, because the configuration changed; "+
				"fix: run binlogmq until both are saved again, stop it, and rerun the command", fixed.id, p.id)
		}
		shift, fixed = s, p
	}
	for i, p := range positions {
		if !p.known {
			p.ordinal = counted[i] + shift
		}
		if p.ordinal < 0 {
			return fmt.Errorf("%s would resume before the destination's first position; "+
				"fix: first move all cursors there, which repeats later changes: binlogmq cursor set --at %s:%d", p.id, p.at.File, p.at.Offset)
		}
	}
	return nil
}
