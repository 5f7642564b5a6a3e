package message

import (
	"bytes"
	"encoding/json"
	"errors"
)

// ErrFormat means that a message is not in the sink's format.
var ErrFormat = errors.New("the message is not in the sink's format")

// members calls visit with each member of a JSON object, or each element of an
// array and a nil name. It finds boundaries only, which is several times faster
// than encoding/json and keeps each value's exact text.
func members(text []byte, visit func(name, value []byte)) error {
	text = bytes.TrimSpace(text)
	object := enclosed(text, '{', '}')
	if !object && !enclosed(text, '[', ']') {
		return ErrFormat
	}
	for rest := bytes.TrimSpace(text[1 : len(text)-1]); len(rest) > 0; {
		var name, value []byte
		if object {
			if name, rest = cutValue(rest, ':'); !enclosed(name, '"', '"') {
				return ErrFormat
			}
		}
		if value, rest = cutValue(rest, ','); len(value) == 0 {
			return ErrFormat
		}
		visit(unquote(name), value)
	}
	return nil
}

// cutValue splits text at the first separator outside strings and brackets. The
// value is empty if those are unbalanced.
func cutValue(text []byte, separator byte) (value, rest []byte) {
	depth := 0
	for i := 0; i < len(text); i++ {
		switch c := text[i]; {
		case c == '"':
			for i++; i < len(text) && text[i] != '"'; i++ {
				if text[i] == '\\' {
					i++
				}
			}
			if i >= len(text) {
				return nil, nil
			}
		case c == '{' || c == '[':
			depth++
		case c == '}' || c == ']':
			depth--
		case c == separator && depth == 0:
			return bytes.TrimSpace(text[:i]), text[i+1:]
		}
	}
	if depth != 0 {
		return nil, nil
	}
	return bytes.TrimSpace(text), nil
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
