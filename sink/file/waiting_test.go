package file

import (
	"io"
	"testing"
	"testing/synctest"

	"github.com/binlogmq/binlogmq/sink"
	"github.com/binlogmq/binlogmq/test/testenv/bubble"
)

type ignoredReceipts struct{}

func (ignoredReceipts) MessageDone(*sink.Message, error) {}

func TestStatusShowsTheWaitForAPipe(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		reader, writer := io.Pipe()
		defer writer.Close()
		s, err := newSink(Options{Path: "-", Stdout: writer})
		if err != nil {
			t.Fatal(err)
		}
		defer s.Close(t.Context())
		if _, err := s.Publish(t.Context(), sink.NewSlab([]sink.Message{{Topic: "t", Value: []byte("{}"), Owner: ignoredReceipts{}}}...)); err != nil {
			t.Fatal(err)
		}
		if synctest.Wait(); !s.Status().Waiting {
			t.Errorf("before the pipe is read: %+v", s.Status())
		}
		go func() { _, _ = io.Copy(io.Discard, reader) }()
		if synctest.Wait(); s.Status().Waiting {
			t.Errorf("afterwards: %+v", s.Status())
		}
	})
}
