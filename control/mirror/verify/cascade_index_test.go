package verify

import (
	"context"
	"errors"
	"io"
	"testing"

	"github.com/binlogmq/binlogmq/sink"
	"github.com/binlogmq/binlogmq/sink/sinktest"
)

// unsteadyBroker has an empty, compacted topic whose settings it fails to describe.
type unsteadyBroker struct {
	sink.Sink
	sinktest.Inert
	err error
}

func (*unsteadyBroker) Recount(context.Context, []string) (map[string]int32, error) {
	return map[string]int32{worldTopic: 1}, nil
}

func (*unsteadyBroker) Scan(context.Context, *sink.ScanCursor, func(*sink.Record) error) error {
	return nil
}

func (b *unsteadyBroker) CompactCommand(context.Context, string) (string, error) { return "", b.err }

func TestFailedLookupDoesNotExpireAnIndex(t *testing.T) {
	c := newWorld(t, 0, "mirror: true", "orders").newComparison(Options{sortMemory: sortMemory})
	b := &unsteadyBroker{err: io.ErrUnexpectedEOF}
	c.env.broker = b
	child := &Child{topicReader: c.topicReader, table: c.topic.tables[0], referenced: make([]keyColumns, 1)}
	x := (&Search{child: child}).NewFilter()
	if err := child.Update(t.Context(), x); !errors.Is(err, b.err) {
		t.Errorf("the update returned %v, want the broker's error", err)
	}
	b.err = nil
	if err := child.Update(t.Context(), x); err != nil {
		t.Fatal(err)
	}
	if child.MayLackRows(x) {
		t.Error("the index of a compacted topic may lack rows")
	}
}
