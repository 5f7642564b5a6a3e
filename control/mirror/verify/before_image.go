package verify

import (
	"bytes"
	"slices"

	"github.com/binlogmq/binlogmq/control/mirror/verify/message"
	"github.com/binlogmq/binlogmq/event"
)

// surfaceHiddenValues moves the values that column rules hide by now from a message's before image
// into its row, so that it differs. Only a newer message lets compaction remove them.
func (c *topicReader) surfaceHiddenValues(t *table, m *entry, value *message.Value) {
	predatesMasks := t.masks() && m.time < c.env.saved.SettingsSince.UnixMilli()
	mayOmitExcluded := t.hides && c.env.format.omitsNulls // other rows have the field, and so differ
	if !predatesMasks && !mayOmitExcluded {
		return
	}
	for _, old := range value.Before {
		hidden := mayOmitExcluded && !slices.Contains(t.revealed, string(old.Name)) && !t.computes(old.Name)
		for i := range t.edited {
			if t.edited[i].Name == string(old.Name) {
				hidden = predatesMasks && c.breaksRule(t, &t.edited[i], &old)
			}
		}
		if hidden && !old.IsNull() && !old.IsPlaceholder() {
			value.Row = slices.DeleteFunc(value.Row, func(f message.Field) bool { return bytes.Equal(f.Name, old.Name) })
			value.Row = append(value.Row, old)
			value.RowText = nil
		}
	}
}

// breaksRule reports whether a value may be from before its column's rule. It is true for a mask
// too, which is harmless, because the row has the same one.
func (c *topicReader) breaksRule(t *table, column *event.Column, f *message.Field) bool {
	if !column.Masked {
		return c.env.format.Length(column, f) > column.TruncatedTo
	}
	// A token can look like a hash. So the first repair after a change of settings trusts none.
	if c.env.opts.Automatic != nil && !t.wasEqual {
		return true
	}
	text := bytes.Trim(f.Value, `"`)
	digits := int(column.Meta) / 4 // it is utf8mb4
	return len(text) < min(digits, minHashDigits) || len(bytes.Trim(text, "0123456789abcdef")) > 0
}
