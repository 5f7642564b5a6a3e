// Package toolcopy recognizes the tables that pt-online-schema-change and gh-ost create.
package toolcopy

import "regexp"

var pattern = regexp.MustCompile(`^_(.+?)(_\d{14})?_(new|old|gho|del)$`)

// Originals returns the names of the tables that a tool may have copied to this
// one. There are several because Percona's tool adds underscores until the name
// is unused.
func Originals(table string) (names []string) {
	m := pattern.FindStringSubmatch(table)
	if m == nil {
		return nil
	}
	for name := m[1]; name != ""; name = name[1:] {
		if names = append(names, name); name[0] != '_' {
			break
		}
	}
	return names
}
