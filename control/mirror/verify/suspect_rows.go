package verify

import (
	"context"

	"github.com/binlogmq/binlogmq/control/mirror/verify/message"
	"github.com/binlogmq/binlogmq/event"
)

// suspectRows is the keySource of a few suspects that each had one row, by briefKey. It looks
// the rows up by the keys in their messages. Those keys are a best effort, so a lookup can only
// find a row: only a scan shows that one is gone.
type suspectRows map[uint64]*suspectRow

type suspectRow struct {
	key   uint64
	table *table
	index uint64 // in the screening's scan

	image     []byte // for the lookup; nil if no message has revealed its key
	contested bool   // a message may belong to another row
}

func (s suspectRows) of(e *entry) *suspectRow { return s[briefKey(e.key[:])] }

func (s suspectRows) admits(e *entry) bool { return s.of(e) != nil }

func (s suspectRows) begin(context.Context, *inspection) error {
	for _, row := range s {
		row.image = nil
	}
	return nil
}

func (s suspectRows) noteRow(_ []*table, e *entry, key *message.Key, fields []message.Field) {
	row := s.of(e)
	if t := row.table; e.table == t.id && t.hasKeyLike(e) && t.keyIsUnique() {
		row.image = t.imager.KeyImage(key, fields)
	} else {
		row.contested = true
	}
}

func (s suspectRows) readTable(ctx context.Context, c *inspection, t *table) error {
	if s.lookUp(ctx, c, t) {
		return nil
	}
	return c.scanTable(ctx, t, c.add) // its rows replace those that were found
}

// lookUp adds the suspects of a table, and reports whether it has found them all.
func (s suspectRows) lookUp(ctx context.Context, c *inspection, t *table) (complete bool) {
	var images [][]byte
	missing := map[*suspectRow]bool{}
	for _, row := range s {
		switch {
		case row.contested, row.table == t && row.image == nil:
			return false
		case row.table == t:
			images = append(images, row.image)
			missing[row] = true
		}
	}
	add := func(e *entry) error {
		row := s.of(e)
		if !missing[row] {
			return nil
		}
		delete(missing, row)
		e.index = row.index
		return c.add(e)
	}
	err := c.env.source.Lookup(ctx, t.name, t.definition, images, func(rows *event.Event) error { return c.addRows(ctx, t, rows, add) })
	return err == nil && len(missing) == 0 // the scan reports an error that lasts
}
