package govalue

import (
	"bytes"
	"database/sql"
	"encoding"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"reflect"
	"strconv"
	"strings"
	"time"

	"github.com/binlogmq/binlogmq/internal/lib/errcode"
)

// assign stores a value of a row in an addressable target.
func assign(target reflect.Value, value any) error {
	if scanner, ok := reflect.TypeAssert[sql.Scanner](target.Addr()); ok {
		return scanner.Scan(driverValue(value))
	}
	return store(target, value)
}

// store is assign for a target that is no sql.Scanner.
func store(target reflect.Value, value any) error {
	source := reflect.ValueOf(value)
	switch kind := target.Kind(); {
	case value == nil && kind != reflect.Pointer && kind != reflect.Slice && kind != reflect.Map && kind != reflect.Interface:
		return errcode.New("the value is NULL").WithFix("use a pointer or sql.Null")
	case value == nil:
		target.SetZero()
	case source.CanInt() && target.CanInt() && !target.OverflowInt(source.Int()):
		target.SetInt(source.Int())
	case source.CanUint() && target.CanUint() && !target.OverflowUint(source.Uint()):
		target.SetUint(source.Uint())
	case source.Type() == target.Type() || source.Type().AssignableTo(target.Type()):
		target.Set(source)
	case kind == reflect.Pointer:
		target.Set(reflect.New(target.Type().Elem()))
		return assign(target.Elem(), value)
	default:
		return storeText(target, value)
	}
	return nil
}

// storeText converts a value to another type, mostly by way of its text.
func storeText(target reflect.Value, value any) error {
	pointer := target.Addr().Interface()
	text := textOf(value)
	_, isJSON := value.(json.RawMessage)
	if u, ok := pointer.(json.Unmarshaler); ok && isJSON {
		return u.UnmarshalJSON(text)
	}
	if u, ok := pointer.(encoding.TextUnmarshaler); ok && !(isInteger(value) && (target.CanInt() || target.CanUint())) {
		return u.UnmarshalText(text)
	}
	if d, ok := pointer.(*time.Duration); ok && bytes.Count(text, []byte(":")) == 2 {
		var err error
		*d, err = time.ParseDuration(strings.Replace(strings.Replace(string(text), ":", "h", 1), ":", "m", 1) + "s")
		return err
	}
	if t, ok := value.(time.Time); ok && reflect.TypeOf(t).ConvertibleTo(target.Type()) {
		target.Set(reflect.ValueOf(t).Convert(target.Type()))
		return nil
	}
	err := parse(target, text)
	if number, ok := errors.AsType[*strconv.NumError](err); ok { // its message has the value, which may be private
		return errcode.Errorf("%w for %s", number.Err, target.Type()).WithFix("choose another type")
	}
	return err
}

func isInteger(value any) bool {
	v := reflect.ValueOf(value)
	return v.CanInt() || v.CanUint()
}

// parse sets a target from the text of a value. That checks the range of numbers.
func parse(target reflect.Value, text []byte) error {
	switch t := target.Type(); {
	case target.CanInt():
		n, err := strconv.ParseInt(string(text), 10, t.Bits())
		target.SetInt(n)
		return err
	case target.CanUint():
		n, err := strconv.ParseUint(string(text), 10, t.Bits())
		target.SetUint(n)
		return err
	case target.CanFloat():
		f, err := strconv.ParseFloat(string(text), t.Bits())
		target.SetFloat(f)
		return err
	case t.Kind() == reflect.Bool:
		b, err := strconv.ParseBool(string(text))
		target.SetBool(b)
		return err
	case t.Kind() == reflect.String:
		target.SetString(string(text))
	case t.Kind() == reflect.Slice && t.Elem() == reflect.TypeFor[byte]():
		target.SetBytes(text)
	case t.Kind() == reflect.Array && t.Elem() == reflect.TypeFor[byte]() && t.Len() == len(text):
		copy(target.Bytes(), text)
	default:
		target.SetZero() // Unmarshal would merge with an earlier row
		return json.Unmarshal(text, target.Addr().Interface())
	}
	return nil
}

// driverValue returns one of the types that a sql.Scanner must accept. Text is a []byte,
// as with MySQL drivers.
func driverValue(value any) any {
	switch v := value.(type) {
	case nil, int64, float64, bool, time.Time:
		return v
	case uint64:
		if v <= math.MaxInt64 {
			return int64(v)
		}
	case float32:
		f, _ := strconv.ParseFloat(string(textOf(v)), 64) // a conversion would turn 0.1 into 0.10000000149
		return f
	}
	return textOf(value)
}

func textOf(value any) []byte {
	switch v := value.(type) {
	case string:
		return []byte(v)
	case []byte:
		return v
	case json.RawMessage:
		return v
	case time.Time:
		return v.AppendFormat(nil, time.RFC3339Nano)
	case []float32:
		return bytes.ReplaceAll(fmt.Append(nil, v), []byte(" "), []byte(","))
	}
	return fmt.Append(nil, value)
}
