// Package configdiff lists the differences between two configurations,
// without revealing secrets.
package configdiff

import (
	"fmt"
	"maps"
	"reflect"
	"regexp"
	"slices"
	"strings"

	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/internal/lib/configkey"
)

// Change is one changed key. Destinations and sinks are indexed by name, so their
// order does not matter. An empty text means that the key is not set.
type Change struct{ Key, Old, New string }

// Compare returns the changes between two configurations or sections.
func Compare[T any](before, after T) []Change {
	return compare("", reflect.ValueOf(before), reflect.ValueOf(after))
}

const present = "(present)"

func compare(key string, a, b reflect.Value) (changes []Change) {
	if reflect.DeepEqual(a.Interface(), b.Interface()) {
		return nil
	}
	switch t := a.Type(); {
	case t.Kind() == reflect.Struct:
		for i := range t.NumField() {
			if f := t.Field(i); f.IsExported() {
				changes = append(changes, compare(strings.Trim(key+"."+configkey.Name(f), "."), a.Field(i), b.Field(i))...)
			}
		}
	case t.Kind() == reflect.Pointer && t.Elem().Kind() == reflect.Struct:
		return compareOptional(key, a.Elem(), b.Elem(), t.Elem())
	case t.Kind() == reflect.Slice && t.Elem().Kind() == reflect.Struct:
		before, after := entries(a), entries(b)
		all := maps.Clone(before)
		maps.Copy(all, after)
		for _, name := range slices.Sorted(maps.Keys(all)) {
			changes = append(changes, compareOptional(key+"["+name+"]", before[name], after[name], t.Elem())...)
		}
	case text(a) != "" || text(b) != "":
		return []Change{{key, text(a), text(b)}}
	}
	return changes
}

// compareOptional compares two sections, of which one may be absent.
func compareOptional(key string, a, b reflect.Value, t reflect.Type) []Change {
	whole := Change{Key: key}
	switch {
	case !a.IsValid():
		a, whole.New = reflect.Zero(t), present
	case !b.IsValid():
		b, whole.Old = reflect.Zero(t), present
	default:
		return compare(key, a, b)
	}
	// The keys of a whole destination or sink would be mostly defaults.
	if changes := compare(key, a, b); len(changes) > 0 && !isNamed(t) {
		return changes
	}
	return []Change{whole}
}

func isNamed(t reflect.Type) bool {
	return t == reflect.TypeFor[config.Destination]() || t == reflect.TypeFor[config.Sink]()
}

func entries(list reflect.Value) map[string]reflect.Value {
	all := map[string]reflect.Value{}
	for i := range list.Len() {
		name, entry := fmt.Sprint(i), list.Index(i)
		if isNamed(entry.Type()) {
			name = entry.FieldByName("Name").String()
		}
		all[name] = entry
	}
	return all
}

var userInfo = regexp.MustCompile(`://[^/\s]*@`)

// text formats a value, or returns "" if it is not set.
func text(v reflect.Value) string {
	if k := v.Kind(); v.IsZero() || (k == reflect.Slice || k == reflect.Map) && v.Len() == 0 {
		return ""
	}
	return format(reflect.Indirect(v).Interface())
}

// format never returns "". A config.Secret hides itself.
func format(value any) string {
	switch typed := value.(type) {
	case config.Duration:
		value = typed.Value()
	case config.Bytes:
		if typed%(1<<20) == 0 {
			value = fmt.Sprintf("%dMiB", typed>>20)
		}
	case string:
		if typed == "" {
			value = `""`
		}
	}
	return userInfo.ReplaceAllString(fmt.Sprint(value), "://***@")
}
