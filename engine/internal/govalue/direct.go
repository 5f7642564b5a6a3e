package govalue

import (
	"reflect"
	"time"
	"unsafe"
)

// A copier stores a value in the field at an address, if that needs no conversion. It does what
// [store] does in that case, at a fraction of the cost of reflection.
//
// This is safe because copiers is indexed by the field's exact type, and the address is the field's
// offset in a struct of the type that it was taken from.
type copier func(field unsafe.Pointer, value any) (done bool)

var copiers = map[reflect.Type]copier{
	reflect.TypeFor[int64]():      copyValue[int64],
	reflect.TypeFor[*int64]():     copyNullable[int64],
	reflect.TypeFor[uint64]():     copyValue[uint64],
	reflect.TypeFor[*uint64]():    copyNullable[uint64],
	reflect.TypeFor[float64]():    copyValue[float64],
	reflect.TypeFor[*float64]():   copyNullable[float64],
	reflect.TypeFor[string]():     copyValue[string],
	reflect.TypeFor[*string]():    copyNullable[string],
	reflect.TypeFor[time.Time]():  copyValue[time.Time],
	reflect.TypeFor[*time.Time](): copyNullable[time.Time],
}

func copyValue[T any](field unsafe.Pointer, value any) bool {
	v, ok := value.(T)
	if ok {
		*(*T)(field) = v
	}
	return ok
}

func copyNullable[T any](field unsafe.Pointer, value any) bool {
	var result *T
	if v, ok := value.(T); ok {
		result = new(v)
	} else if value != nil {
		return false
	}
	*(**T)(field) = result
	return true
}
