package debezium

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"math/bits"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/binlogmq/binlogmq/codec"
	"github.com/binlogmq/binlogmq/codec/internal/jsonvalue"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/encoding/inttext"
	"github.com/binlogmq/binlogmq/internal/lib/encoding/jsonwrite"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
)

func (col *column) appendValue(dst []byte, v *event.Value) ([]byte, error) {
	if v.IsNull() {
		return append(dst, "null"...), nil
	}
	dst, err := col.write(dst, v)
	if err != nil {
		return nil, err
	}
	return dst, nil
}

// writer returns the value of col.write.
func (c *Codec) writer(source *event.Column, col *column) jsonvalue.Writer {
	switch col.encoding {
	case number:
		return jsonvalue.Bare(source)
	case utf8, text:
		if col.empty != 0 {
			return col.appendSet
		}
		return jsonvalue.String(source)
	case float, widened:
		return jsonvalue.AppendFloat
	case trimmed:
		return appendTrimmed
	case unscaled:
		return appendUnscaled
	case zoned, isoDate, isoTime, isoDatetime:
		return func(dst []byte, v *event.Value) ([]byte, error) {
			at := len(dst)
			dst, valid, err := appendISO(append(dst, '"'), v, col)
			if err == nil && !valid {
				return c.invalid(dst[:at], v, col)
			}
			if err == nil && col.pattern != nil {
				return jsonwrite.Close(dst, at+1), nil // its literals may need escapes
			}
			return append(dst, '"'), err
		}
	case date, moment, momentMillis, clock, clockMillis, clockOfDay:
		return func(dst []byte, v *event.Value) ([]byte, error) {
			dst, n, valid, err := temporal(dst, v, col)
			if err == nil && !valid {
				return c.invalid(dst, v, col)
			}
			return inttext.AppendInt(dst, n), err
		}
	case blob:
		return func(dst []byte, v *event.Value) ([]byte, error) {
			return jsonvalue.AppendEncoded(dst, v, c.appendBinary)
		}
	case wrapped, integer:
		return func(dst []byte, v *event.Value) ([]byte, error) {
			n, err := c.signed(v, col)
			return inttext.AppendInt(dst, n), err
		}
	case flag:
		return func(dst []byte, v *event.Value) ([]byte, error) {
			return strconv.AppendBool(dst, col.loss.Boolean(v)), nil
		}
	case bits8:
		return appendBits
	case geometry, point:
		return func(dst []byte, v *event.Value) ([]byte, error) { return appendGeometry(dst, v, col) }
	}
	return jsonvalue.Quoted(time.UTC)
}

func appendTrimmed(dst []byte, v *event.Value) ([]byte, error) {
	at := len(dst)
	dst, err := v.AppendText(append(dst, '"'))
	if slices.Contains(dst[at:], '.') {
		dst = bytes.TrimSuffix(bytes.TrimRight(dst, "0"), []byte("."))
	}
	return append(dst, '"'), err
}

// signed converts an unsigned number for a field that is declared int64.
func (c *Codec) signed(v *event.Value, col *column) (int64, error) {
	n, err := v.Uint64()
	if n <= math.MaxInt64 {
		return int64(n), err
	}
	const precise = "set debezium: {bigint.unsigned.handling.mode: precise} on the sink, which makes every BIGINT UNSIGNED a decimal"
	hint := precise + ", and a new topic if a key has such a column, because deletes would miss the earlier keys"
	if c.avro {
		hint = precise + ", and a new topic, because the schemas are incompatible"
	}
	if c.safeguards.Has(codec.UnsignedNumbers) {
		return 0, errcode.Errorf("column %q: a number from 2^63 would turn negative", v.Column().Name).
			WithFixf("%s; or accept negative numbers with debezium: {bigint.unsigned.handling.mode: long}", hint)
	}
	col.loss.Report("numbers from 2^63 turn negative", hint)
	return int64(n), err
}

func appendBits(dst []byte, v *event.Value) ([]byte, error) {
	var b [8]byte
	n := copy(b[:], v.Raw())
	slices.Reverse(b[:n])
	return jsonwrite.AppendBase64(dst, b[:n]), nil
}

func (col *column) appendSet(dst []byte, v *event.Value) ([]byte, error) {
	at := len(dst) + 1
	dst, err := v.AppendText(col.appendSetComma(append(dst, '"'), v))
	return jsonwrite.Close(dst, at), err
}

// appendSetComma starts a SET. Unlike the server, Debezium writes a comma after
// a leading empty value.
func (col *column) appendSetComma(dst []byte, v *event.Value) []byte {
	if col.empty != 0 {
		if n, _ := v.Uint64(); n&-n == col.empty && n != col.empty {
			return append(dst, ',')
		}
	}
	return dst
}

// reportInvalid warns about a value that its field cannot hold, or returns an error if so configured.
func (c *Codec) reportInvalid(v *event.Value, col *column) error {
	const hint = "correct such values in the source, or use codec: flat, which keeps them"
	switch {
	case c.fail:
		return errcode.Errorf("column %q: the value does not fit its field type", v.Column().Name).
			WithFix("set event.converting.failure.handling.mode: warn to send null, or exclude the table")
	case c.safeguards.Has(codec.KeyDates) && !col.inValue:
		return errcode.Errorf("column %q: a zero or invalid date, or a time outside one day, would give the row another key", v.Column().Name).
			WithFix("set codec: flat, or exclude the table; or let rows share a key with debezium: {event.converting.failure.handling.mode: warn}")
	case c.nullsInvalid(col):
		col.loss.Report("a zero or invalid date, or a time outside one day, becomes null", hint)
	case v.Column().Class == event.ClassTime:
		col.loss.Report("a time outside one day becomes null, or midnight in a required field", hint)
	default:
		col.loss.Report("a zero or invalid date becomes null, or 1970-01-01 in a required field", hint)
	}
	return nil
}

// invalid appends the substitute for a value that the field's type cannot hold.
// That is null, but Debezium's is zero in a NOT NULL column.
func (c *Codec) invalid(dst []byte, v *event.Value, col *column) ([]byte, error) {
	if err := c.reportInvalid(v, col); err != nil {
		return nil, err
	}
	if col.nullable || c.nullsInvalid(col) {
		return append(dst, "null"...), nil
	}
	if col.pattern != nil {
		return jsonwrite.AppendString(dst, col.pattern.Append(nil, time.Unix(0, 0))), nil
	}
	return append(dst, col.encoding.epoch()...), nil
}

const day = int64(86400e6) // in microseconds

// appendZoned appends a TIMESTAMP in ISO 8601. valid is false for the zero value.
func appendZoned(dst []byte, v *event.Value) (_ []byte, valid bool, err error) {
	at := len(dst)
	if dst, err = v.AppendText(dst); err != nil {
		return dst, false, err
	}
	dst[at+len("yyyy-mm-dd")] = 'T'
	return append(dst, 'Z'), dst[at] != '0', nil
}

// temporal returns a DATE, DATETIME or TIME in the unit of its field. valid is
// false if the field cannot hold it. The end of dst serves as scratch space.
func temporal(dst []byte, v *event.Value, col *column) (_ []byte, n int64, valid bool, err error) {
	y, m, d, micros, ok := v.Calendar()
	if !ok {
		at := len(dst)
		if dst, err = v.AppendText(dst); err != nil {
			return dst, 0, false, err
		}
		text := dst[at:]
		dst = dst[:at]
		if v.Column().Class != event.ClassTime {
			y, m, d, text = digitsOf(text[:4]), digitsOf(text[5:7]), digitsOf(text[8:10]), text[min(len(text), len("yyyy-mm-dd ")):]
		}
		if micros, err = clockOf(text); err != nil {
			return dst, 0, false, fmt.Errorf("column %q: %w", v.Column().Name, err)
		}
	}
	days, valid := daysOf(y, m, d)
	switch col.encoding {
	case clock:
		return dst, micros, true, nil
	case clockOfDay:
		return dst, micros, micros >= 0 && micros < day, nil
	case isoTime:
		if micros == day {
			col.loss.Report("24:00:00 becomes 00:00:00", otherTimeMode+" and debezium.time_formats.time")
		}
		return dst, micros, micros >= 0 && micros <= day, nil
	case clockMillis:
		return dst, col.millis(micros), micros >= 0 && micros <= day, nil
	case date:
		return dst, days, valid, nil
	case momentMillis:
		return dst, col.millis(days*day + micros), valid, nil
	}
	return dst, days*day + micros, valid, nil
}

const otherTimeMode = "remove debezium.time.precision.mode"

func (col *column) millis(micros int64) int64 {
	if micros%1000 != 0 {
		col.loss.Report("microseconds are dropped", otherTimeMode)
	}
	return floorDiv(micros, 1000)
}

func floorDiv(a, b int64) int64 {
	q := a / b
	if a%b < 0 {
		q--
	}
	return q
}

// digitsOf reads a decimal number without sign.
func digitsOf(s []byte) (n int64) {
	for _, b := range s {
		n = n*10 + int64(b-'0')
	}
	return n
}

var monthDays = [...]int64{0, 31, 28, 31, 30, 31, 30, 31, 31, 30, 31, 30, 31}

// daysOf returns the days from 1970 to a date in the Gregorian calendar, which reaches back to year 0 as
// the server's does. It is not ok where the calendar has no such day.
func daysOf(y, m, d int64) (days int64, ok bool) {
	if m < 1 || m > 12 || d < 1 {
		return 0, false
	}
	leap := y%4 == 0 && (y%100 != 0 || y%400 == 0)
	if d > monthDays[m] && !(m == 2 && d == 29 && leap) {
		return 0, false
	}
	// Years begin in March, so that the leap day is the last. Howard Hinnant's days_from_civil.
	if m <= 2 {
		y--
		m += 12
	}
	era := floorDiv(y, 400)
	yoe := y - era*400
	doy := (153*(m-3)+2)/5 + d - 1
	return era*146097 + yoe*365 + yoe/4 - yoe/100 + doy - 719468, true
}

// clockOf returns the microseconds of [-]h…:mm:ss[.f…].
func clockOf(s []byte) (int64, error) {
	negative := len(s) > 0 && s[0] == '-'
	if negative {
		s = s[1:]
	}
	i := slices.Index(s, ':')
	if i < 1 || len(s) < i+len(":mm:ss") {
		return 0, errors.New("malformed time")
	}
	seconds := digitsOf(s[:i])*3600 + digitsOf(s[i+1:i+3])*60 + digitsOf(s[i+4:i+6])
	micros := int64(0)
	if f := s[i+6:]; len(f) > 1 {
		f = f[1:]
		micros = digitsOf(f)
		for n := len(f); n < 6; n++ {
			micros *= 10
		}
	}
	micros += seconds * 1e6
	if negative {
		return -micros, nil
	}
	return micros, nil
}

// appendUnscaled appends the unscaledBytes of v in base64.
func appendUnscaled(dst []byte, v *event.Value) ([]byte, error) {
	var buf [32]byte
	dst, n, err := unscaledBytes(dst, v, &buf)
	return jsonwrite.AppendBase64(dst, n), err
}

// unscaledBytes writes the digits of a DECIMAL or BIGINT UNSIGNED into buf as
// one integer: big-endian, in two's complement, in as few bytes as it takes.
// 65 digits are 216 bits. The end of dst serves as scratch space.
func unscaledBytes(dst []byte, v *event.Value, buf *[32]byte) (_, n []byte, err error) {
	if small, ok := v.Unscaled(); ok {
		binary.BigEndian.PutUint64(buf[:], uint64(small))
		return dst, buf[7-bits.Len64(uint64(small^small>>63))/8 : 8], nil
	}
	at := len(dst)
	if dst, err = v.AppendText(dst); err != nil {
		return dst, nil, err
	}
	var words [4]uint64 // the least significant first
	negative := false
	chunk, scale := uint64(0), uint64(1)
	flush := func() {
		carry := chunk
		for i := range words {
			hi, lo := bits.Mul64(words[i], scale)
			var c uint64
			words[i], c = bits.Add64(lo, carry, 0)
			carry = hi + c
		}
		chunk, scale = 0, 1
	}
	for _, b := range dst[at:] {
		switch {
		case b == '-':
			negative = true
		case b == '.':
		default:
			chunk, scale = chunk*10+uint64(b-'0'), scale*10
			if scale == 1e19 {
				flush()
			}
		}
	}
	flush()
	if negative {
		carry := uint64(1)
		for i := range words {
			words[i], carry = bits.Add64(^words[i], 0, carry)
		}
	}
	for i, w := range words {
		binary.BigEndian.PutUint64(buf[24-8*i:], w)
	}
	// Drop the bytes that only repeat the sign.
	n = buf[:]
	for len(n) > 1 && (n[0] == 0 && n[1] < 0x80 || n[0] == 0xff && n[1] >= 0x80) {
		n = n[1:]
	}
	return dst[:at], n, nil
}

// splitGeometry returns the parts of a geometry. The WKB of a point is the byte
// order, the type 1 and two doubles.
func splitGeometry(v *event.Value, col *column) (srid uint32, wkb []byte, err error) {
	raw := v.Raw()
	if len(raw) > 4 {
		srid, wkb = binary.LittleEndian.Uint32(raw), raw[4:]
	}
	isPoint := len(wkb) == 21 && wkb[0] == 1 && binary.LittleEndian.Uint32(wkb[1:]) == 1
	// MariaDB stores '' where it has to invent a value, as in a new NOT NULL column.
	if len(raw) > 0 && (wkb == nil || col.encoding == point && !isPoint) {
		return 0, nil, fmt.Errorf("column %q: invalid SRID or WKB", v.Column().Name)
	}
	return srid, wkb, nil
}

// appendGeometry appends SRID and WKB as Debezium's structs. Coordinates are as stored.
func appendGeometry(dst []byte, v *event.Value, col *column) ([]byte, error) {
	srid, wkb, err := splitGeometry(v, col)
	if err != nil {
		return nil, err
	}
	dst = append(dst, '{')
	if col.encoding == point {
		if dst, err = appendPoint(dst, wkb); err != nil {
			return nil, fmt.Errorf("column %q: %w", v.Column().Name, err)
		}
	}
	dst = jsonwrite.AppendBase64(append(dst, `"wkb":`...), wkb)
	if srid == 0 {
		return append(dst, `,"srid":null}`...), nil
	}
	dst = inttext.AppendUint(append(dst, `,"srid":`...), uint64(srid))
	return append(dst, '}'), nil
}

// coordinates returns the bytes of a point's x and y. The schema requires them, so
// a point without WKB has zeros.
func coordinates(wkb []byte) []byte {
	if len(wkb) == 0 {
		return make([]byte, 16)
	}
	return wkb[5:]
}

// appendPoint appends the coordinates of a point.
func appendPoint(dst, wkb []byte) ([]byte, error) {
	for i, name := range [...]string{`"x":`, `"y":`} {
		f := math.Float64frombits(binary.LittleEndian.Uint64(coordinates(wkb)[8*i:]))
		if math.IsNaN(f) { // the WKB of POINT EMPTY; JSON has no such number
			f = 0
		}
		if math.IsInf(f, 0) {
			return nil, errors.New("geometry: a coordinate is not a finite number")
		}
		dst = append(dst, name...)
		at := len(dst)
		dst = strconv.AppendFloat(dst, f, 'g', -1, 64)
		if !slices.ContainsFunc(dst[at:], func(b byte) bool { return b == '.' || b == 'e' }) {
			dst = append(dst, ".0"...)
		}
		dst = append(dst, ',')
	}
	return dst, nil
}

// identifier quotes a name as Debezium does in the ids of tables.
func identifier(name string) string { return `"` + strings.ReplaceAll(name, `"`, `""`) + `"` }
