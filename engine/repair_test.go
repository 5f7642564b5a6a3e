package engine

import (
	"testing"
	"time"

	"github.com/binlogmq/binlogmq/connector"
	"github.com/binlogmq/binlogmq/event"
)

func TestReaderWithoutAPositionHasNotReadTheBinlog(t *testing.T) {
	s, end := connector.Status{LagKnown: true, SourceAsked: time.Now()}, event.Position{File: "binlog.000002", Offset: 900}
	if hasRead(&s, end, time.Time{}) {
		t.Error("the reader is at the end before it has a position")
	}
	if s.File, s.Offset = end.File, end.Offset; !hasRead(&s, end, time.Now()) {
		t.Error("the reader is not at the end")
	}
}
