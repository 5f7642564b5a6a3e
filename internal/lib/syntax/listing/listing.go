// Package listing shortens the lists of names in messages.
package listing

import (
	"fmt"
	"strings"
)

// First names at most that many items and counts the others: "a, b and 3 more".
func First(names []string, most int) string {
	return join(names, most) + More(len(names)-most)
}

// Tables is like [First], but says what it counts: "a, b and 3 more tables".
func Tables(names []string, most int) string {
	if len(names) > most {
		return First(names, most) + " tables"
	}
	return First(names, most)
}

// Abridged is like [First], but does not count: "a, b, ...".
func Abridged(names []string, most int) string {
	if len(names) > most {
		return join(names, most) + ", ..."
	}
	return join(names, most)
}

// More returns the end of a list that omits n items. It is empty unless n is positive.
func More(n int) string {
	if n <= 0 {
		return ""
	}
	return fmt.Sprintf(" and %d more", n)
}

func join(names []string, most int) string { return strings.Join(names[:min(len(names), most)], ", ") }
