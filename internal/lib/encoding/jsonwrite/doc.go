// Package jsonwrite appends JSON strings to byte slices.
//
// It exists because the codecs write JSON by appending: no reflection, no
// encoder state, no allocation beyond the growth of the destination. Strings
// of valid UTF-8 come out as encoding/json writes them with HTML escaping off;
// a fuzz target holds it to that.
//
// Its functions may overwrite up to eight bytes of spare capacity after their
// result.
//
// The package starts no goroutine, keeps no state and never fails: whatever the
// bytes are, the result is a valid JSON string in valid UTF-8.
package jsonwrite
