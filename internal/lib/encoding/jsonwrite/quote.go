package jsonwrite

import "strings"

// The functions in this file allocate. They serve schemas, plans and DDL messages, not rows.

// Quote returns s as [AppendString] writes it.
func Quote(s string) string { return string(AppendString(nil, []byte(s))) }

// QuoteOrNull is like [Quote], but returns null for "".
func QuoteOrNull(s string) string {
	if s == "" {
		return "null"
	}
	return Quote(s)
}

// Array returns a JSON array with the text of each item.
func Array[T any](items []T, text func(T) string) string {
	texts := make([]string, len(items))
	for i, item := range items {
		texts[i] = text(item)
	}
	return "[" + strings.Join(texts, ",") + "]"
}
