package message

import (
	"bytes"
	"encoding/json"
	"encoding/json/jsontext"
	"errors"
)

// ErrFormat means that a message is not in the sink's format.
var ErrFormat = errors.New("the message is not in the sink's format")

// members calls visit with each member of a JSON object, or each element of an array and a nil
// name. Each value is its exact part of text. Repeated names and invalid UTF-8 are allowed.
func members(text []byte, visit func(name, value []byte)) error {
	text = bytes.TrimSpace(text)
	object := enclosed(text, '{', '}')
	if !object && !enclosed(text, '[', ']') {
		return ErrFormat
	}
	d := jsontext.NewDecoder(bytes.NewBuffer(text), jsontext.AllowDuplicateNames(true), jsontext.AllowInvalidUTF8(true))
	next := func() []byte {
		value, _ := d.ReadValue() // an error leaves it empty, and recurs at the next call
		end := int(d.InputOffset())
		return text[end-len(value) : end]
	}
	_, _ = d.ReadToken() // the opening bracket
	for d.PeekKind() != '}' && d.PeekKind() != ']' {
		var name []byte
		if object {
			name = next()
		}
		value := next()
		if len(value) == 0 {
			return ErrFormat
		}
		visit(unquote(name), value)
	}
	if _, err := d.ReadToken(); err != nil || int(d.InputOffset()) < len(text) {
		return ErrFormat
	}
	return nil
}

func enclosed(text []byte, first, last byte) bool {
	return len(text) >= 2 && text[0] == first && text[len(text)-1] == last
}

func isNull(value []byte) bool { return len(value) == 0 || string(value) == "null" }

// unquote returns the content of a JSON string, and other values unchanged.
func unquote(value []byte) []byte {
	if !enclosed(value, '"', '"') {
		return value
	}
	if bytes.IndexByte(value, '\\') >= 0 {
		if s := ""; json.Unmarshal(value, &s) == nil {
			return []byte(s)
		}
	}
	return value[1 : len(value)-1]
}
