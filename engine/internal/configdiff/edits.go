package configdiff

import (
	"maps"
	"reflect"
	"regexp"
	"slices"
	"strings"
)

var namedSection = regexp.MustCompile(`^destinations\[[^]]*\](\.sinks\[[^]]*\])?$`)

// Edits returns the changes between two results of [config.Config.Written], sorted by key. Unlike
// [Compare], it omits what follows from an edit, such as the defaults of mirror: true.
func Edits(before, after map[string]any) (edits []Change) {
	all := maps.Clone(before)
	maps.Copy(all, after)
	for _, key := range slices.Sorted(maps.Keys(all)) {
		old, wasWritten := before[key]
		next, isWritten := after[key]
		if wasWritten == isWritten && reflect.DeepEqual(old, next) {
			continue
		}
		edit := Change{key, writtenText(old, wasWritten), writtenText(next, isWritten)}
		last := len(edits) - 1
		inWholeSection := last >= 0 && edits[last].Old+edits[last].New == present && strings.HasPrefix(key, edits[last].Key+".")
		switch {
		case !inWholeSection:
			edits = append(edits, edit)
		case !namedSection.MatchString(edits[last].Key): // its keys say more, except for a whole destination or sink
			edits[last] = edit
		}
	}
	return edits
}

func writtenText(value any, isWritten bool) string {
	switch {
	case !isWritten:
		return ""
	case value == nil:
		return present
	}
	return format(value)
}
