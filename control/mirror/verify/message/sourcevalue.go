package message

import (
	"cmp"
	"encoding/base64"
	"encoding/binary"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"
	"unicode/utf8"

	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/value/sqlvalue"
	"github.com/binlogmq/binlogmq/internal/value/timeformat"
)

// errUnfit means that a field is in the sink's format, but its column cannot hold it.
var errUnfit = errors.New("the value does not fit its column")

// appendValue appends a field that is not NULL to a row image.
func (f *Format) appendValue(dst []byte, c *event.Column, field *Field) (_ []byte, err error) {
	text := unquote(field.Value)
	nestsJSON := !f.Connect && !f.JSONStrings && (f.Envelope == Maxwell || f.Envelope == Flat)
	if nestsJSON && (c.Class == event.ClassJSON || c.Logical == event.LogicalJSON) {
		text = field.Value
	}
	switch c.Class {
	case event.ClassInt, event.ClassUint, event.ClassYear:
		n, negative, err := f.integer(c, booleanAsNumber(text))
		dst, fits := sqlvalue.AppendInteger(dst, c, n, negative)
		return dst, cmp.Or(err, fitError(fits))
	case event.ClassFloat, event.ClassDouble:
		if dst, ok := sqlvalue.AppendRaw(dst, c, text); ok {
			return dst, nil
		}
		err = ErrFormat
	case event.ClassBit:
		n, err := f.bits(field)
		return sqlvalue.AppendBit(dst, c, n), err
	case event.ClassEnum, event.ClassSet:
		n, err := f.ordinal(c, field.Value)
		dst, fits := sqlvalue.AppendInteger(dst, c, n, false)
		return dst, cmp.Or(err, fitError(fits))
	case event.ClassDecimal:
		if f.UnscaledDecimals && !field.unit.unscaled {
			text, err = unscale(text, int(c.Meta&0xff))
		} else {
			text = field.Canonical(true)
		}
	case event.ClassDate, event.ClassTime, event.ClassDatetime, event.ClassTimestamp:
		text, err = f.temporal(c, string(text), field.unit.millis)
	case event.ClassChar, event.ClassText:
		text, err = fromUTF8(c.Charset, text)
	case event.ClassBinary, event.ClassVarbinary, event.ClassBlob:
		text, err = f.binary(text)
	case event.ClassJSON:
		if !json.Valid(text) {
			err = ErrFormat
		}
	case event.ClassGeometry, event.ClassVector:
		err = ErrFormat
	}
	if err != nil {
		return dst, err
	}
	return appendText(dst, c, text)
}

// appendText appends a value to a row image. Strings are in the column's character set.
func appendText(dst []byte, c *event.Column, text []byte) (_ []byte, err error) {
	fits := true
	switch {
	case sqlvalue.LengthPrefix(c) == 0:
		dst, fits = sqlvalue.AppendRaw(dst, c, text)
		return dst, fitError(fits)
	case c.Class == event.ClassUUID, c.Class == event.ClassINET4, c.Class == event.ClassINET6:
		text, fits = sqlvalue.AppendRaw(nil, c, text)
	}
	if fits {
		dst, fits = sqlvalue.AppendToImage(dst, c, text)
	}
	return dst, fitError(fits)
}

func fitError(fits bool) error {
	if fits {
		return nil
	}
	return errUnfit
}

func (f *Format) integer(c *event.Column, text []byte) (_ uint64, negative bool, err error) {
	if f.UnscaledUnsigned && c.Unsigned && c.Type == event.TypeLongLong {
		if text, err = unscale(text, 0); err != nil {
			return 0, false, err
		}
	}
	if n, err := strconv.ParseUint(string(text), 10, 64); err == nil {
		return n, false, nil
	}
	n, err := strconv.ParseInt(string(text), 10, 64)
	return uint64(n), n < 0 && !c.Unsigned, err // an unsigned value wraps around in an int64 field
}

func (f *Format) bits(field *Field) (uint64, error) {
	text := field.Canonical(false)
	if !f.Connect || field.unit.unscaled || !enclosed(field.Value, '"', '"') {
		return strconv.ParseUint(string(booleanAsNumber(text)), 10, 64)
	}
	raw, err := base64.StdEncoding.AppendDecode(nil, text)
	return binary.LittleEndian.Uint64(append(raw, make([]byte, 8)...)), err
}

// ordinal returns the index of an ENUM value or the mask of a SET.
func (f *Format) ordinal(c *event.Column, value []byte) (mask uint64, err error) {
	text := string(unquote(value))
	switch {
	case f.EnumOrdinals:
		return strconv.ParseUint(text, 10, 64)
	case c.Class == event.ClassEnum:
		return uint64(slices.Index(c.Members, text) + 1), nil
	}
	var labels []string
	if value[0] == '[' {
		err = json.Unmarshal(value, &labels)
	} else if text != "" {
		labels = strings.Split(text, ",")
	}
	for _, label := range labels {
		if i := slices.Index(c.Members, label); i >= 0 {
			mask |= 1 << i
		}
	}
	return mask, err
}

func (f *Format) binary(text []byte) (raw []byte, err error) {
	switch f.Binary {
	case "latin1":
		for _, r := range string(text) {
			raw = append(raw, byte(r))
		}
		return raw, nil
	case "hex":
		return hex.DecodeString(strings.TrimPrefix(string(text), `\x`))
	case "base64-url-safe":
		return base64.URLEncoding.AppendDecode(nil, text)
	}
	return base64.StdEncoding.AppendDecode(nil, text)
}

const (
	microsecondLayout = time.DateTime + ".000000"
	secondsPerDay     = 24 * 60 * 60
)

var shortLayouts = map[event.Class]string{event.ClassDate: time.DateOnly, event.ClassTime: time.TimeOnly + ".000000"}

// isText reports whether an option makes Debezium's format write a temporal column as text.
func (f *Format) isText(c *event.Column) bool {
	return f.TimePrecision == "isostring" || f.TimeFormats[c.Class] != nil
}

// DateForm returns a text that changes with the pattern or the zone of a date or time column.
func (f *Format) DateForm(c *event.Column) string {
	var zone string
	if c.Class == event.ClassTimestamp {
		zone = f.Zone.String()
	}
	switch pattern := f.TimeFormats.For(c); {
	case !f.Connect:
		return "SQL " + zone
	case pattern != nil:
		return "pattern " + pattern.String() + " " + zone
	case f.isText(c), c.Class == event.ClassTimestamp && !f.NumericTimestamps:
		return "ISO"
	}
	return "number"
}

// mayBeSubstitute reports whether a field has the value that Debezium's format also
// writes for a zero date, or for a time outside one day. In other formats, two instants can share a text.
func (f *Format) mayBeSubstitute(c *event.Column, field *Field) bool {
	if !f.Connect && c.Class == event.ClassTimestamp {
		_, ambiguous, _ := f.timestamp(string(unquote(field.Value))) // an unreadable field gives no image
		return ambiguous
	}
	isDuration := c.Class == event.ClassTime && !f.isText(c)
	if !f.Connect || !timeformat.IsTemporal(c) || isDuration {
		return false
	}
	text, _ := f.temporal(c, string(unquote(field.Value)), field.unit.millis) // an unreadable field is no better
	return strings.Trim(strings.TrimPrefix(string(text), "1970-01-01"), " 0:.") == ""
}

func (f *Format) temporal(c *event.Column, text string, millis bool) ([]byte, error) {
	if pattern := f.TimeFormats.For(c); pattern != nil {
		t, ok := pattern.Read(text)
		if !ok {
			return nil, ErrFormat
		}
		layout := cmp.Or(shortLayouts[c.Class], microsecondLayout)
		return withFraction(c, t.UTC().Format(layout)), nil
	}
	if !f.Connect {
		text = strings.TrimSuffix(text, "Z") // of flat.postgres
	}
	numeric := f.NumericTimestamps && !f.isText(c)
	if c.Class == event.ClassTimestamp && !numeric && !strings.HasPrefix(text, "0000") {
		t, _, err := f.timestamp(text)
		return withFraction(c, t.UTC().Format(microsecondLayout)), err
	}
	if !f.Connect {
		return withFraction(c, text), nil
	}
	if f.isText(c) {
		return withFraction(c, strings.Replace(strings.TrimSuffix(text, "Z"), "T", " ", 1)), nil
	}
	n, err := timeCount(c, text)
	if c.Class == event.ClassDate {
		return time.Unix(n*secondsPerDay, 0).UTC().AppendFormat(nil, time.DateOnly), err
	}
	if millis || f.TimePrecision == "connect" || f.TimePrecision != "microseconds" && c.Class == event.ClassDatetime && c.Meta <= 3 {
		n *= 1000
	}
	if c.Class != event.ClassTime {
		return withFraction(c, time.UnixMicro(n).UTC().Format(microsecondLayout)), err
	}
	sign := ""
	if n < 0 {
		sign, n = "-", -n
	}
	return withFraction(c, fmt.Sprintf("%s%02d:%02d:%02d.%06d", sign, n/3600e6, n/60e6%60, n/1e6%60, n%1e6)), err
}

// timestamp parses the text of a TIMESTAMP. Without an offset, a time in a repeated hour is ambiguous.
// It then returns the first instant, because a key has an offset for the second.
func (f *Format) timestamp(text string) (_ time.Time, ambiguous bool, _ error) {
	layout := time.DateTime + "-07:00"
	if f.Connect {
		layout = time.RFC3339
	}
	hasOffset := len(text) > len(time.DateTime) && strings.ContainsAny(text[len(time.DateTime):], "+-")
	if hasOffset || f.Connect {
		t, err := time.Parse(layout, text)
		return t, false, err
	}
	t, err := time.ParseInLocation(time.DateTime, text, f.Zone)
	first, last := timeformat.Occurrences(t)
	return first, !first.Equal(last), err
}

// timeCount returns the number that Debezium writes for a date or time. Avro's
// logical types are decoded to text instead.
func timeCount(c *event.Column, text string) (int64, error) {
	if n, err := strconv.ParseInt(text, 10, 64); err == nil {
		return n, nil
	}
	if c.Class == event.ClassTime {
		d, err := time.ParseDuration(text)
		return d.Milliseconds(), err
	}
	t, err := time.Parse(time.RFC3339, text)
	if c.Class == event.ClassDate {
		return t.Unix() / secondsPerDay, err
	}
	return t.UnixMilli(), err
}

// withFraction gives a time exactly as many fractional digits as its column.
func withFraction(c *event.Column, text string) []byte {
	whole, fraction, _ := strings.Cut(text, ".")
	digits := int(min(c.Meta, 6))
	out := append(make([]byte, 0, len(whole)+1+digits), whole...)
	if digits == 0 {
		return out
	}
	fraction = fraction[:min(len(fraction), digits)]
	out = append(append(out, '.'), fraction...)
	return append(out, "000000"[len(fraction):digits]...)
}

// encodings caches the result of invertCharset by name.
var encodings sync.Map

// fromUTF8 converts text to a MySQL character set.
func fromUTF8(charset string, text []byte) (out []byte, _ error) {
	if strings.HasPrefix(charset, "utf8") {
		return text, nil
	}
	encoding, ok := encodings.Load(charset)
	if !ok {
		encoding, _ = encodings.LoadOrStore(charset, invertCharset(charset))
	}
	for _, r := range string(text) {
		encoded, ok := encoding.(map[rune]string)[r]
		if !ok {
			return nil, ErrFormat
		}
		out = append(out, encoded...)
	}
	return out, nil
}

// invertCharset finds the characters of one or two bytes.
func invertCharset(charset string) map[rune]string {
	encoding := map[rune]string{}
	try := func(encoded ...byte) {
		text, _ := event.AppendUTF8(nil, charset, encoded) // an unknown character set yields no text
		if r, size := utf8.DecodeRune(text); r != utf8.RuneError && size == len(text) && encoding[r] == "" {
			encoding[r] = string(encoded)
		}
	}
	for n := range 1 << 8 {
		try(byte(n))
	}
	for n := range 1 << 16 {
		try(byte(n>>8), byte(n))
	}
	return encoding
}
