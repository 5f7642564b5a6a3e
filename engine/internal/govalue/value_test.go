package govalue

import (
	"reflect"
	"testing"

	"github.com/binlogmq/binlogmq/event"
)

// The tests of package engine convert the other types from real servers.
func TestVector(t *testing.T) {
	column := &event.Column{Name: "v", Class: event.ClassVector}
	row, err := Row([]event.Value{event.NewValue(column, []byte{0, 0, 0x80, 0x3f, 0, 0, 0x20, 0x40})}, nil)
	if err != nil || !reflect.DeepEqual(row["v"], []float32{1, 2.5}) {
		t.Errorf("got %v, %v", row, err)
	}
}
