package headername

import (
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/binlogmq/binlogmq/internal/lib/errcode"
)

// Limits of a sink's extra headers, which every message repeats (I9: configuration bounds memory).
const (
	MaxExtra      = 32
	MaxExtraBytes = 4 << 10 // of all names and values
)

// own are the names that no extra header may have, whichever headers the sink enables.
// Saved output settings are checked too, so a name that a release has accepted must stay valid.
var own = slices.Concat(Optional, Reserved, []string{
	Origin, Repair,
	"sink", "watermark_seq", "watermark_position", "watermark_gtids", "loading", // of heartbeats
	"__debezium.newkey", "__debezium.oldkey",
})

// CheckExtra checks one extra header. The error does not show the value.
func CheckExtra(name, value string) error {
	switch {
	case name == "" || !utf8.ValidString(name) || strings.ContainsFunc(name, unicode.IsControl):
		return errcode.New("a header's name must be text without control characters").WithFix("choose another name")
	case slices.Contains(own, name):
		return errcode.Errorf("%q is one of binlogmq's own headers", name).WithFix("choose another name")
	case !utf8.ValidString(value):
		return errcode.New("the value is not UTF-8").WithFix("encode it, for example with Base64")
	}
	return nil
}

// CheckExtraSize checks the number and the total size of extra headers.
func CheckExtraSize(headers map[string]string) error {
	if len(headers) > MaxExtra {
		return errcode.Errorf("%d headers, but the limit is %d", len(headers), MaxExtra).WithFix("remove some")
	}
	if size := ExtraBytes(headers); size > MaxExtraBytes {
		return errcode.Errorf("names and values have %d bytes, but the limit is %d", size, MaxExtraBytes).WithFix("shorten them")
	}
	return nil
}

// ExtraBytes returns the size of all names and values.
func ExtraBytes(headers map[string]string) (size int) {
	for name, value := range headers {
		size += len(name) + len(value)
	}
	return size
}
