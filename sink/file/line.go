package file

import (
	"bytes"
	"encoding/json"
	"unicode/utf8"

	"github.com/binlogmq/binlogmq/internal/lib/encoding/inttext"
	"github.com/binlogmq/binlogmq/internal/lib/encoding/jsonwrite"
	"github.com/binlogmq/binlogmq/sink"
)

// lineStart is how each line begins that is not a bare value.
const lineStart = `{"topic":`

// appendLine appends m's line, with its line end.
func appendLine(dst []byte, m *sink.Message) []byte {
	dst = append(dst, lineStart...)
	dst = jsonwrite.AppendString(dst, []byte(m.Topic))
	switch {
	case m.Key == nil:
		dst = append(dst, `,"key":null`...)
	case utf8.Valid(m.Key):
		dst = jsonwrite.AppendString(append(dst, `,"key":`...), m.Key)
	default:
		dst = jsonwrite.AppendBase64(append(dst, `,"key_base64":`...), m.Key)
	}
	switch {
	case m.Value == nil:
		dst = append(dst, `,"value":null`...)
	case isLine(m) && string(m.Value) != "null":
		dst = append(append(dst, `,"value":`...), m.Value...)
	default:
		dst = jsonwrite.AppendBase64(append(dst, `,"value_base64":`...), m.Value)
	}
	dst = append(dst, `,"headers":{`...)
	for i := range m.Headers {
		if i > 0 {
			dst = append(dst, ',')
		}
		dst = jsonwrite.AppendString(dst, []byte(m.Headers[i].Name))
		dst = append(dst, ':')
		dst = jsonwrite.AppendString(dst, m.Headers[i].Value)
	}
	dst = append(dst, `},"sequence":`...)
	dst = inttext.AppendInt(dst, m.Sequence)
	return append(dst, '}', '\n')
}

// appendValue appends m's value as a line, with its line end.
func appendValue(dst []byte, m *sink.Message) []byte {
	switch {
	case m.Value == nil:
		dst = append(dst, "null"...)
	case isLine(m):
		dst = append(dst, m.Value...)
	case utf8.Valid(m.Value) && json.Valid(m.Value):
		var b bytes.Buffer
		_ = json.Compact(&b, m.Value) // it is valid
		dst = append(dst, b.Bytes()...)
	default:
		dst = jsonwrite.AppendBase64(dst, m.Value)
	}
	return append(dst, '\n')
}

// isLine reports whether m's value can be embedded in a line and recovered
// exactly. It must be UTF-8 JSON without line breaks or surrounding whitespace.
func isLine(m *sink.Message) bool {
	v := m.Value
	if len(v) == 0 || v[0] <= ' ' || v[len(v)-1] <= ' ' {
		return false
	}
	if !m.JSON && (bytes.ContainsRune(v, '\n') || bytes.ContainsRune(v, '\r') || !jsonwrite.Valid(v)) {
		return false
	}
	return m.UTF8 || utf8.Valid(v)
}
