package snapshot

import (
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/go-mysql-org/go-mysql/mysql"

	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

// Conditions and virtual columns must be evaluated in the server's own time zone and
// SQL mode. Those also change how the server shows and compares three kinds of values:
//
//   - TIMESTAMP is local time, which is ambiguous when clocks go back.
//   - Literals for zero and invalid dates may be errors.
//   - CHAR may be padded with spaces.
//
// So such a key is compared through an expression that does not depend on the
// session. A second, looser comparison of the bare column lets the server use the index.

// Computed reports whether the server computes a column whenever it is read.
func (r *Reader) Computed() bool {
	return slices.ContainsFunc(r.columns, func(c column) bool { return c.virtual })
}

// WithMode returns a Reader for a session that was prepared with [Session], but has
// this sql_mode and any time zone. Its row images and key literals are those of r.
func (r *Reader) WithMode(sqlMode string) *Reader {
	out := *r
	out.columns = slices.Clone(r.columns)
	padded := strings.Contains(sqlMode, "PAD_CHAR_TO_FULL_LENGTH")
	for i := range out.columns {
		c := &out.columns[i]
		name := tablename.Quote(c.Name)
		switch {
		case c.form == formNull:
			continue
		case c.Type == event.TypeDate, c.Type == event.TypeDatetime2:
			c.neutral = "CAST(" + name + " AS BINARY)"
			continue
		case c.Type == event.TypeTimestamp2:
			c.neutral = "IFNULL(UNIX_TIMESTAMP(" + name + "),0)" // MariaDB has NULL for the zero value
		case padded && c.Type == event.TypeString && c.form == formBytes && c.Charset != "" && c.Charset != "binary":
			c.neutral = "IFNULL(RTRIM(" + name + "),_" + c.Charset + " X'')" // ORACLE mode has NULL for empty text
		default:
			continue
		}
		c.sql = "IF(" + name + " IS NULL,NULL," + c.neutral + ")"
	}
	return &out
}

const zeroTimestamp = "0000-00-00 00:00:00"

// selectsUnixTime reports whether the column is selected as seconds since 1970.
func (c *column) selectsUnixTime() bool { return c.neutral != "" && c.Type == event.TypeTimestamp2 }

// inUTC converts selected seconds to the text that a UTC session shows. It returns
// NULL if they are invalid.
func (c *column) inUTC(f *Field) Field {
	seconds, fraction := f.Bits, ""
	switch f.Type {
	case mysql.FieldValueTypeSigned, mysql.FieldValueTypeUnsigned:
	case mysql.FieldValueTypeString:
		whole, rest, _ := strings.Cut(string(f.Text), ".")
		n, err := strconv.ParseUint(whole, 10, 32)
		if err != nil || len(rest) > 6 || strings.Trim(rest, "0123456789") != "" {
			return Field{}
		}
		seconds, fraction = n, rest
	default:
		return Field{}
	}
	text := make([]byte, 0, len(zeroTimestamp)+7)
	if seconds == 0 && strings.Trim(fraction, "0") == "" {
		text = append(text, zeroTimestamp...)
	} else {
		text = time.Unix(int64(seconds), 0).UTC().AppendFormat(text, time.DateTime)
	}
	if c.Meta > 0 {
		text = append(append(text, '.'), (fraction + "000000")[:c.Meta]...)
	}
	return Field{Type: mysql.FieldValueTypeString, Text: text}
}

// againstNeutral is [column.against] for a column with a neutral expression.
func (c *column) againstNeutral(op, literal string) string {
	name := tablename.Quote(c.Name)
	var above, below string // the looser comparisons, without the column; "" if there is none
	switch c.Type {
	case event.TypeTimestamp2:
		literal, above, below = timestampBounds(op, literal)
	case event.TypeString:
		if c.bytes { // no index provides that order
			return c.compared() + op + literal
		}
		above, below = paddedBounds(literal)
	default:
		var valid bool
		if above, below, valid = dateBounds(literal); valid {
			return name + op + literal
		}
	}
	terms := c.neutral + op + literal
	if above != "" && op[0] != '<' {
		terms += " AND " + name + above
	}
	if below != "" && op[0] != '>' {
		terms += " AND " + name + below
	}
	return "(" + terms + ")"
}

// clockChange exceeds the seconds by which any time zone has set its clocks back.
const clockChange = 12 * 60 * 60

// timestampBounds converts a literal in UTC to seconds since 1970, and to comparisons
// with local times. Those are wider only near a moment at which clocks go back.
func timestampBounds(op, literal string) (unixTime, above, below string) {
	whole, fraction, _ := strings.Cut(strings.Trim(literal, "'"), ".")
	if fraction != "" {
		fraction = "." + fraction
	}
	var seconds int64
	if t, err := time.Parse(time.DateTime, whole); err == nil { // otherwise it is the zero value
		seconds = t.Unix()
	}
	// local returns the time of at, with the UTC offset that applies shift seconds later.
	local := func(at, shift int64) string {
		return fmt.Sprintf("FROM_UNIXTIME(%d%s)-INTERVAL %d SECOND", at+shift, fraction, shift)
	}
	// Servers cannot convert times outside the type's range.
	const first, last = 4 * clockChange, math.MaxInt32 - 4*clockChange
	above, below = ">=", "<="
	if op == ">" {
		above = op
	} else if op == "<" {
		below = op
	}
	low, high := min(seconds, last), max(seconds, first)
	above += "LEAST(" + local(low, 0) + "," + local(low, clockChange) + ")"
	below += "GREATEST(" + local(high, 0) + "," + local(high, -clockChange) + ")"
	if seconds < first {
		above = ""
	} else if seconds > last {
		below = ""
	}
	return strconv.FormatInt(seconds, 10) + fraction, above, below
}

// dateBounds returns comparisons with valid dates around a literal, unless every SQL
// mode accepts the literal itself.
func dateBounds(literal string) (above, below string, valid bool) {
	var year, month, day int
	_, _ = fmt.Sscanf(literal, "'%4d-%2d-%2d", &year, &month, &day) // the server wrote it
	if t := time.Date(year, time.Month(month), day, 0, 0, 0, 0, time.UTC); year > 0 && t.Day() == day && int(t.Month()) == month {
		return "", "", true
	}
	if t := time.Date(year, time.Month(max(month, 1)), 0, 0, 0, 0, 0, time.UTC); t.Year() > 0 {
		above = t.Format(">='2006-01-02'")
	}
	if t := time.Date(max(year, 1), time.Month(month+1), 1, 0, 0, 0, 0, time.UTC); t.Year() < 10000 {
		below = t.Format("<='2006-01-02'")
	}
	return above, below, false
}

// paddedBounds returns comparisons for a padded CHAR column. Under a NO PAD collation,
// padding makes a value greater.
func paddedBounds(literal string) (above, below string) {
	introducer, digits, _ := strings.Cut(strings.TrimSuffix(literal, "'"), "'")
	for i := 0; i < len(digits); i += 2 {
		if digits[i] < '2' || digits[i] > '7' { // it may sort before the space
			return ">=" + literal, ""
		}
	}
	if strings.HasPrefix(introducer, "_ucs2") || strings.HasPrefix(introducer, "_utf16") || strings.HasPrefix(introducer, "_utf32") {
		return ">=" + literal, ""
	}
	return ">=" + literal, "<=" + introducer + "'" + digits + strings.Repeat("20", 255) + "'"
}
