package config

import (
	"hash/maphash"
	"reflect"
)

// Written returns the settings that the file has, without any default, so that a reload can show
// what was edited. Keys have the form destinations[shop].sinks[kafka].codec. A connection URL counts
// as the keys that it contains. A destination, a sink or an optional section has the value nil.
//
// It returns nil for a Config that was built in code. The caller must not change the result.
func (c *Config) Written() map[string]any { return c.origin.written }

// secretDigest stands for a written secret. A Secret would not hide itself there, because fmt
// calls no methods of what it finds in an unexported field.
type secretDigest uint64

func (secretDigest) String() string { return hidden }

var secretSeed = maphash.MakeSeed()

// noteWritten fills r.written from v, which must have its names but no defaults yet. key selects
// the entries of lists by index, as r.lines does. path selects destinations and sinks by name.
func (r *report) noteWritten(key, path string, v reflect.Value) {
	switch t := v.Type(); {
	case v.IsZero() && !r.given(key):
	case t.Kind() == reflect.Struct:
		for field, value := range v.Fields() {
			if name := field.Tag.Get("yaml"); name != "" && name != "-" {
				r.noteWritten(childKey(key, name), childKey(path, name), value)
			}
		}
	case t.Kind() == reflect.Pointer && v.IsNil(): // a section that is written as false
		r.written[path] = false
	case t.Kind() == reflect.Pointer && t.Elem().Kind() == reflect.Struct:
		r.written[path] = nil
		r.noteWritten(key, path, v.Elem())
	case t.Kind() == reflect.Slice && t.Elem().Kind() == reflect.Struct:
		for i := range v.Len() {
			entry := indexKey(path, i)
			if t.Elem() == reflect.TypeFor[Destination]() || t.Elem() == reflect.TypeFor[Sink]() {
				entry = path + "[" + v.Index(i).FieldByName("Name").String() + "]"
				r.written[entry] = nil
			}
			r.noteWritten(indexKey(key, i), entry, v.Index(i))
		}
	case t.Kind() == reflect.String && v.Len() == 0: // other keys have replaced it, as after a URL
	case t == secretType:
		r.written[path] = secretDigest(maphash.String(secretSeed, v.String()))
	default:
		copied := reflect.New(t).Elem()
		copied.Set(v)
		unshare(copied) // defaults are added to lists and maps in place
		r.written[path] = reflect.Indirect(copied).Interface()
	}
}
