package bridge

import (
	"context"
	"errors"
	"testing"
)

// savingClient keeps the last saved state, or fails with err.
type savingClient struct {
	fakeClient
	saved []byte
	err   error
}

func (c *savingClient) SaveState(_ context.Context, state []byte) error {
	if c.err == nil {
		c.saved = state
	}
	return c.err
}

// I5: An epoch is saved before it numbers a message. Later saves cannot stand in
// for that, because they happen only if encoding changes the state.
func TestEpochIsAdoptedOnlyOnceSaved(t *testing.T) {
	client := new(savingClient)
	s := &savedState{o: &Options{Client: client}}
	if err := s.adopt(t.Context(), &State{Version: stateVersion, Epoch: 2, Offset: 100, Fingerprint: "a"}); err != nil {
		t.Fatal(err)
	}
	if st, err := ParseState(client.saved); err != nil || st == nil || st.Epoch != 2 || st.Offset != 100 {
		t.Errorf("saved %q (%v), want epoch 2 with offset 100", client.saved, err)
	}

	client.err = errors.New("the disk is full")
	if err := s.adopt(t.Context(), &State{Version: stateVersion, Epoch: 3, Offset: 200, Fingerprint: "b"}); !errors.Is(err, client.err) {
		t.Errorf("adopt returned %v, want %v", err, client.err)
	}
	if s.state.Epoch != 2 {
		t.Errorf("epoch %d is in use after its save failed", s.state.Epoch)
	}
}
