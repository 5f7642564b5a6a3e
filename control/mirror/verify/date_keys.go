package verify

import (
	"slices"
	"time"

	"github.com/binlogmq/binlogmq/control/factory"
	"github.com/binlogmq/binlogmq/internal/value/timeformat"
)

// A new date pattern or time zone gives each row another key, if that has a date or a time. The old
// keys then look like those of deleted rows. After a change of the zone they are even well formed:
// "08:00" in Shanghai has become "00:00" in UTC, but "08:00" could be a key in UTC too. So only the
// sink's earlier codecs show that such keys are outdated, and that their rows must follow their removal.

// findEarlierDates sets datesSince for the tables of the topic.
func (c *comparison) findEarlierDates() {
	for _, t := range c.topic.tables {
		since := c.env.lastChangeOfDates(t)
		known := c.env.driftOf(t, c.topic.name)
		if since.After(known.Equal) { // a later proof shows that no old key is left
			t.datesSince = since
		}
	}
}

// lastChangeOfDates returns when the sink stopped writing the dates in a table's key in another
// form, or the zero time.
func (s *shaper) lastChangeOfDates(t *table) time.Time {
	dates := slices.DeleteFunc(slices.Clone(t.layout.Key), func(i int) bool {
		return !timeformat.IsTemporal(&t.definition.Columns[i]) || t.revealed[i] == ""
	})
	if len(dates) == 0 {
		return time.Time{}
	}
	columns := timeformat.MarkKeys(t.definition, dates...).Columns
	for _, codec := range slices.Backward(s.saved.EarlierCodecs) {
		settings, err := factory.WithCodec(s.sink, codec.ID)
		if err != nil {
			continue // its keys count as those of deleted rows
		}
		earlier, err := messageFormat(settings)
		differs := func(i int) bool { return earlier.DateForm(&columns[i]) != s.format.DateForm(&columns[i]) }
		if err == nil && slices.ContainsFunc(dates, differs) {
			return codec.Until
		}
	}
	return time.Time{}
}

// hasEarlierDates reports whether the sink wrote a message before the dates in its key changed their form.
func (t *table) hasEarlierDates(m *entry) bool {
	return m.is(flagOwn) && !t.datesSince.IsZero() && m.time <= t.datesSince.UnixMilli()
}
