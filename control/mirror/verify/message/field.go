package message

import (
	"bytes"
	"encoding/base64"
	"encoding/hex"
	"math/big"
	"slices"

	"github.com/shopspring/decimal"

	"github.com/binlogmq/binlogmq/internal/lib/encoding/inttext"
)

// Field is one column of a message.
type Field struct {
	Name  []byte
	Value []byte // JSON text
	unit  unit
}

// isNamed does not copy the name, as a conversion for an argument would.
func (f *Field) isNamed(name string) bool { return string(f.Name) == name }

// IsNull reports whether the column is NULL.
func (f *Field) IsNull() bool { return isNull(f.Value) }

func isBoolean(text []byte) bool { return string(text) == "true" || string(text) == "false" }

// booleanAsNumber returns any other text unchanged.
func booleanAsNumber(text []byte) []byte {
	switch string(text) {
	case "true":
		return []byte("1")
	case "false":
		return []byte("0")
	}
	return text
}

const unavailable = "__debezium_unavailable_value"

var (
	unavailableBase64 = base64.StdEncoding.EncodeToString([]byte(unavailable))
	unavailableHex    = hex.EncodeToString([]byte(unavailable))
)

// IsPlaceholder reports whether the value stands for one that the binlog lacked.
func (f *Field) IsPlaceholder() bool {
	return len(f.Value) >= len(unavailable) && isPlaceholder(f.Value)
}

// isPlaceholder is kept out of line, so that the length check can be inlined.
//
//go:noinline
func isPlaceholder(value []byte) bool {
	text := value
	if enclosed(text, '"', '"') {
		text = text[1 : len(text)-1]
	}
	return string(text) == unavailable || string(text) == unavailableBase64 || string(text) == unavailableHex
}

// Canonical returns a text that stays the same when ALTER TABLE widens the
// column or turns a number into a string. fractional says that the column is a
// number or a time, whose trailing zeros mean nothing.
func (f *Field) Canonical(fractional bool) []byte {
	text := f.Value
	if enclosed(text, '"', '"') {
		text = text[1 : len(text)-1]
	}
	switch {
	case f.unit.unscaled:
		if number, err := unscale(text, f.unit.scale); err == nil {
			return number
		}
	case f.unit.millis && string(text) != "0":
		return append(slices.Clip(text), "000"...)
	case fractional:
		if last := at(text, len(text)-1); last >= '1' && last <= '9' {
			break
		}
		text = bytes.TrimSuffix(text, []byte("Z"))
		if bytes.IndexByte(text, '.') >= 0 && bytes.IndexByte(text, 'e') < 0 {
			text = bytes.TrimSuffix(bytes.TrimRight(text, "0"), []byte("."))
		}
		return bytes.TrimSuffix(text, []byte(" 00:00:00"))
	}
	return text
}

// unscale converts Kafka Connect's Decimal to text without trailing zeros.
func unscale(encoded []byte, scale int) ([]byte, error) {
	const maxBytes = 32 // more than 65 digits need
	raw, err := base64.StdEncoding.AppendDecode(make([]byte, 0, maxBytes), encoded)
	if err != nil || len(raw) == 0 || len(raw) > maxBytes {
		return nil, ErrFormat
	}
	if len(raw) < 8 && scale < 19 {
		return unscaleShort(raw, scale), nil
	}
	n := new(big.Int).SetBytes(raw)
	if raw[0] >= 0x80 { // two's complement
		n.Sub(n, new(big.Int).Lsh(big.NewInt(1), uint(8*len(raw))))
	}
	return []byte(decimal.NewFromBigInt(n, int32(-scale)).String()), nil
}

func unscaleShort(raw []byte, scale int) []byte {
	n, one := int64(int8(raw[0])), int64(1)
	for _, b := range raw[1:] {
		n = n<<8 | int64(b)
	}
	for range scale {
		one *= 10
	}
	text := make([]byte, 0, 24)
	if n < 0 {
		text, n = append(text, '-'), -n
	}
	if text = inttext.AppendInt(text, n/one); n%one == 0 {
		return text
	}
	return bytes.TrimRight(inttext.AppendFixed(append(text, '.'), uint64(n%one), scale), "0")
}
