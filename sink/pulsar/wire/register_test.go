package wire

import (
	"errors"
	"testing"
)

func TestDeduplicatedRegisterWriteFails(t *testing.T) {
	b := newBroker(t)
	c, err := New(Options{URL: b.url()})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	b.set(func() {
		name := "sink/" + registerWriter
		next := registerSequence.Load() + 1
		b.topic("marker").pushed[name] = next
		b.topic("marker").persisted[name] = next
	})
	register := c.Register("marker")
	if err := register.produce(t.Context(), "sink", "a"); !errors.Is(err, ErrDeduplicated) {
		t.Errorf("the first attempt: got %v, want %v", err, ErrDeduplicated)
	}
	if err := register.produce(t.Context(), "sink", "a"); err != nil {
		t.Errorf("the second attempt: %v", err)
	}
	if ids := b.ids("marker"); len(ids) != 1 {
		t.Errorf("the topic has the IDs %v, want one", ids)
	}
}
