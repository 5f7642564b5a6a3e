package verify

import (
	"bytes"
	"encoding/json"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"github.com/shopspring/decimal"

	"github.com/binlogmq/binlogmq/control/mirror/verify/message"
	"github.com/binlogmq/binlogmq/event"
)

// judgeValue compares a column in the messages of both tools. It returns "" if that proves nothing.
//
// kindValue is a form that no change of the row could explain, such as "9.99" for Connect's "A+c=".
// kindStale is a value that the sink could have published for an earlier state of the row.
func judgeValue(f *message.Format, c *event.Column, theirs, ours *message.Field) string {
	const zeroDate = `"0000-00-00`
	oneIsNull := theirs.IsNull() != ours.IsNull()
	isZeroDate := bytes.HasPrefix(theirs.Value, []byte(zeroDate)) || bytes.HasPrefix(ours.Value, []byte(zeroDate))
	switch {
	case theirs.IsNull() && ours.IsNull(), theirs.IsPlaceholder():
		return ""
	case !oneIsNull && sameValue(c, theirs.Value, ours.Value):
		return kindEqual
	case isDocumented(f, c, theirs, ours):
		return ""
	case oneIsNull && isZeroDate:
		return kindZeroDate
	case oneIsNull:
		return kindStale
	}
	reader := message.NewColumnReader(f, c, "")
	_, readsOurs := reader.Raw(ours)
	_, readsTheirs := reader.Raw(theirs)
	otherType := jsonType(theirs.Value) != jsonType(ours.Value) && !holdsJSON(c)
	otherForm := readsOurs && !readsTheirs && string(theirs.Value) != "true" // Raw refuses true
	fractional := slices.Contains(fractionalClasses, c.Class)
	respelled := bytes.Equal(theirs.Canonical(fractional), ours.Canonical(fractional))
	if otherType || otherForm || respelled {
		return kindValue
	}
	return kindStale
}

func holdsJSON(c *event.Column) bool {
	return c.Class == event.ClassJSON || c.Logical == event.LogicalJSON
}

// jsonType returns the same byte for all values of a type. The value is not null.
func jsonType(value []byte) byte {
	switch first := value[0]; first {
	case '"', '{', '[', 't':
		return first
	case 'f':
		return 't'
	}
	return '0'
}

// sameValue reports whether a JSON parser reads two values alike. The tools print floats,
// escapes and JSON columns differently.
func sameValue(c *event.Column, a, b []byte) bool {
	if bytes.Equal(a, b) {
		return true
	}
	if jsonType(a) == '0' && jsonType(b) == '0' && c.Class != event.ClassDouble {
		x, errX := decimal.NewFromString(string(a))
		y, errY := decimal.NewFromString(string(b))
		sameFloat := c.Class == event.ClassFloat && float32(x.InexactFloat64()) == float32(y.InexactFloat64())
		return errX == nil && errY == nil && (x.Equal(y) || sameFloat)
	}
	parse := func(text []byte) (value any) {
		_ = json.Unmarshal(text, &value) // the decoder has accepted it
		if document, quoted := value.(string); quoted && holdsJSON(c) {
			_ = json.Unmarshal([]byte(document), &value) // a plain string stays
		}
		return value
	}
	return jsonType(a) == jsonType(b) && reflect.DeepEqual(parse(a), parse(b))
}

// isDocumented reports whether docs/reference/formats.md lists a difference under "Differences from the originals".
func isDocumented(f *message.Format, c *event.Column, theirField, ourField *message.Field) bool {
	theirs, ours := strings.Trim(string(theirField.Value), `"`), strings.Trim(string(ourField.Value), `"`)
	if f.Connect && ourField.IsNull() {
		return c.Default != nil // Connect has substituted it
	}
	maxwell := f.Envelope == message.Maxwell
	switch c.Class {
	case event.ClassYear:
		return theirs == "1900"
	case event.ClassUint:
		return strings.HasPrefix(theirs, "-")
	case event.ClassEnum:
		isInvalid := theirField.IsNull() && ours == ""
		return isInvalid || strings.ReplaceAll(theirs, `\\,`, ",") == ours
	case event.ClassDate, event.ClassDatetime, event.ClassTimestamp:
		isPartial := maxwell && strings.HasPrefix(theirs, "0000-00-00") && strings.Contains(ours, "-00")
		mayBeYearZero := f.Connect && theirField.IsNull()
		return mayBeYearZero || isPartial
	case event.ClassTime:
		hours, _, _ := strings.Cut(ours, ":")
		n, _ := strconv.Atoi(hours)
		return maxwell && (n >= 24 || strings.HasPrefix(hours, "-"))
	case event.ClassBit:
		n, _ := strconv.ParseUint(ours, 10, 64)
		return maxwell && n >= 1<<31
	case event.ClassBinary: // zero bytes are As in base64
		return maxwell && strings.TrimRight(theirs, "A=") == strings.TrimRight(ours, "A=")
	}
	return false
}

// settingFor names the setting that decides the form of a column's values, or "".
func settingFor(f *message.Format, c *event.Column) string {
	switch {
	case c.Masked || c.TruncatedTo > 0:
		return "columns"
	case c.Class == event.ClassTimestamp:
		return "time_zone"
	case !f.Connect:
		return ""
	case c.Logical == event.LogicalBool:
		return "debezium.booleans"
	}
	switch c.Class {
	case event.ClassDecimal:
		return "debezium.decimal.handling.mode"
	case event.ClassDate, event.ClassTime, event.ClassDatetime:
		return "debezium.time.precision.mode"
	case event.ClassBinary, event.ClassVarbinary, event.ClassBlob:
		return "debezium.binary.handling.mode"
	}
	if c.Class == event.ClassUint && c.Type == event.TypeLongLong {
		return "debezium.bigint.unsigned.handling.mode"
	}
	return ""
}
