// Package timeformat decides which columns get the patterns of debezium.time_formats.
// The codec, verify and check all ask it, so that they agree.
package timeformat

import (
	"cmp"
	"errors"
	"slices"
	"time"

	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/syntax/timepattern"
	"github.com/binlogmq/binlogmq/internal/value/sqlvalue"
)

// Texts has the pattern of each type, or "".
type Texts struct{ Date, Time, Datetime, Timestamp string }

// Set has the pattern of each type that has one.
type Set map[event.Class]*timepattern.Pattern

// Parse parses the patterns. The zone applies only to TIMESTAMP; nil means UTC.
func Parse(texts Texts, zone *time.Location) (Set, error) {
	s := Set{}
	add := func(class event.Class, text string, kind timepattern.Kind, zone *time.Location) (err error) {
		if text != "" {
			s[class], err = timepattern.Parse(text, kind, zone)
		}
		return err
	}
	return s, errors.Join(
		add(event.ClassDate, texts.Date, timepattern.Date, time.UTC),
		add(event.ClassTime, texts.Time, timepattern.Time, time.UTC),
		add(event.ClassDatetime, texts.Datetime, timepattern.Datetime, time.UTC),
		add(event.ClassTimestamp, texts.Timestamp, timepattern.Timestamp, cmp.Or(zone, time.UTC)),
	)
}

// Loses reports whether the pattern of a column's type can give two of its values the same text.
func (s Set) Loses(c *event.Column) bool {
	return s[c.Class] != nil && s[c.Class].Loses(Digits(c))
}

// KeyFix is the advice for a key column that does not get its pattern.
const KeyFix = "if consumers need the pattern, give it all fields and fractional digits, and XXX for a TIMESTAMP"

// For returns a column's pattern, or nil. A key column has none if the pattern of its type
// would give two rows one key. It gets ISO text instead.
func (s Set) For(c *event.Column) *timepattern.Pattern {
	if c.InKey && s.Loses(c) {
		return nil
	}
	return s[c.Class]
}

// MarkKeys returns a table in which the dates and times of the primary key and of
// messageKey have InKey. It does not modify t.
func MarkKeys(t *event.Table, messageKey ...int) *event.Table {
	for _, i := range slices.Concat(t.WithUniqueKey().Key, messageKey) {
		if IsTemporal(&t.Columns[i]) {
			t = new(*t)
			t.Columns = slices.Clone(t.Columns)
			t.Columns[i].InKey = true
		}
	}
	return t
}

// IsTemporal reports whether a column is a DATE, TIME, DATETIME or TIMESTAMP.
func IsTemporal(c *event.Column) bool {
	return c.Class >= event.ClassDate && c.Class <= event.ClassTimestamp
}

// Digits returns the number of fractional digits of a temporal column.
func Digits(c *event.Column) int {
	switch c.Type {
	case event.TypeTime, event.TypeDatetime, event.TypeTimestamp:
		return sqlvalue.Argument(c.SQLType, 0, 0) // in the old format, only the declaration has it
	}
	return int(c.Meta)
}
