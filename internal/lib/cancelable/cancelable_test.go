package cancelable

import (
	"context"
	"errors"
	"testing"
)

func TestOneSideOwnsTheValue(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	release, unclaimed := make(chan struct{}), make(chan bool)
	f := func() (int, error) { <-release; return 7, nil }
	finish := func(v int, late bool) { unclaimed <- late && v == 7 }

	cancel()
	v, err := Call(ctx, f, finish)
	close(release)
	if late := <-unclaimed; v != 0 || !errors.Is(err, context.Canceled) || !late {
		t.Errorf("canceled: got %d, %v, unclaimed %v", v, err, late)
	}
	v, err = Call(t.Context(), f, finish)
	if late := <-unclaimed; v != 7 || err != nil || late {
		t.Errorf("completed: got %d, %v, unclaimed %v", v, err, late)
	}
}
