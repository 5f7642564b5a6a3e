package transform

import (
	"slices"

	"github.com/binlogmq/binlogmq/event"
)

// Unchanged recognizes the updates of one table that change nothing that is published.
type Unchanged struct {
	compared []int       // source columns
	obscured *Projection // the masked and truncated columns, which are compared as published
}

// NewUnchanged binds to a table and to the projection of its values, which may be nil.
// The columns in identity must be unchanged even if they are not published.
//
// A hashed column is compared in the clear, because a replay may lack the secret.
func NewUnchanged(t *event.Table, value *Projection, identity []int) *Unchanged {
	u := &Unchanged{obscured: &Projection{Table: new(event.Table)}}
	if o := u.obscured; value != nil {
		for _, e := range value.edits {
			if e.action != hashed {
				o.edits = append(o.edits, edit{e.treatment, len(o.from), e.convert})
				o.from, o.Table.Columns = append(o.from, value.from[e.index]), append(o.Table.Columns, value.Table.Columns[e.index])
			}
		}
	}
	for i := range t.Columns {
		inClear := value.Reads(i) && !slices.Contains(u.obscured.from, i)
		isInput := value != nil && slices.ContainsFunc(value.computed, func(c *computed) bool { return slices.Contains(c.inputs, i) })
		if inClear || isInput || slices.Contains(identity, i) {
			u.compared = append(u.compared, i)
		}
	}
	return u
}

// Matches reports whether an update changes none of the columns. One that an image lacks
// may have changed.
func (u *Unchanged) Matches(r *event.Row, b *Buffer) bool {
	for _, i := range u.compared {
		if !keepsValue(r, i) {
			return false
		}
	}
	r, err := u.obscured.Row(r, b)
	if err != nil {
		return false // encoding the row reports it
	}
	for i := range r.After {
		if !keepsValue(r, i) {
			return false
		}
	}
	return true
}

func keepsValue(r *event.Row, i int) bool {
	return !r.After[i].IsAbsent() && r.After[i].Equal(r.Before[i])
}
