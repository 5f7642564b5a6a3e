package config

import (
	"errors"
	"reflect"
	"slices"
)

// Resolve returns a validated deep copy of c with all defaults applied. Use it
// for a Config that was built in code. The result of [Load] is already
// resolved, and resolving it again changes nothing.
func (c *Config) Resolve() (*Config, error) {
	if err := errors.Join(c.Refusals()...); err != nil {
		return nil, err
	}
	resolved := *c
	unshare(reflect.ValueOf(&resolved).Elem())
	return resolved.finish(c.newReport())
}

func (c *Config) newReport() *report {
	r := &report{origin: c.origin}
	r.warnings = slices.Clone(r.warnings)
	return r
}

// finish resolves c in place. It validates even if r already has problems, so
// that the user sees them all at once.
func (c *Config) finish(r *report) (*Config, error) {
	r.normalize(c)
	if justDecoded := r.lines != nil && r.written == nil; justDecoded {
		r.written = map[string]any{}
		r.noteWritten("", "", reflect.ValueOf(c).Elem())
	}
	r.applyMirrors(c)
	r.noteDeclinedLoads(c)
	r.noteExplicitDefaults(c)
	c.setDefaults()
	r.check(c)
	if r.forCheck && r.onlyRefusals() {
		r.refusals = r.errs()
	} else if err := r.err(); err != nil {
		return nil, err
	}
	c.widen()
	c.origin = r.origin
	return c, nil
}

// unshare replaces every exported pointer, slice and map in v with a copy.
func unshare(v reflect.Value) {
	if !v.CanSet() || v.IsZero() {
		return
	}
	switch v.Kind() {
	case reflect.Struct:
		for _, field := range v.Fields() {
			unshare(field)
		}
	case reflect.Pointer:
		p := reflect.New(v.Type().Elem())
		p.Elem().Set(v.Elem())
		unshare(p.Elem())
		v.Set(p)
	case reflect.Slice:
		v.Set(reflect.AppendSlice(reflect.MakeSlice(v.Type(), 0, v.Len()), v))
		for i := range v.Len() {
			unshare(v.Index(i))
		}
	case reflect.Map:
		m := reflect.MakeMap(v.Type())
		for key, value := range v.Seq2() {
			m.SetMapIndex(key, value)
		}
		v.Set(m)
	}
}
