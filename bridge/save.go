package bridge

import (
	"context"
	"errors"
	"fmt"
	"sync"

	"github.com/binlogmq/binlogmq/bridge/encode"
	"github.com/binlogmq/binlogmq/internal/value/keyform"
	"github.com/binlogmq/binlogmq/server"
	"github.com/binlogmq/binlogmq/sink"
)

// savedState holds the State of a running bridge and writes it to the cursor. It
// counts changes, so that it saves only what the cursor lacks.
type savedState struct {
	o        *Options
	stateful sink.Broker     // nil unless the sink keeps state
	cut      context.Context // ends checkpoints
	notes    int64           // the sink's Notes at the last save; owned by Run

	// ackMu keeps the cursor from moving while a state is encoded and saved. It is
	// taken before mu.
	ackMu       sync.Mutex
	checkpoints bool                      // see stopCheckpoints
	mark        int64                     // of the batch being acknowledged
	counts      *encode.TransactionCounts // likewise
	sent        []byte                    // buffer of the states that are passed to the client

	mu      sync.Mutex
	state   State // without the sink's state; Partitions only grows
	version int64 // counts the changes of state
	written int64 // version that is in the cursor
	durable int64 // version that is known to be saved
	encoder stateEncoder
	fetched []byte // buffer of State, whose result the server copies under its lock
}

// read passes the state to a function that neither changes nor keeps it.
func (s *savedState) read(view func(*State)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	view(&s.state)
}

// update passes the state to a function that reports whether it changed it. The
// next save or acknowledgement includes the change, and encodes the whole state.
func (s *savedState) update(change func(*State) bool) {
	s.updateFields(func(st *State) bool {
		changed := change(st)
		if changed {
			s.encoder = stateEncoder{}
		}
		return changed
	})
}

// updateEntries is a cheaper update that changes the maps only under one key.
func (s *savedState) updateEntries(key string, change func(*State) bool) {
	s.updateFields(func(st *State) bool {
		defer s.encoder.changed(st, key)
		return change(st)
	})
}

// updateKeyForms is a cheaper update of the key forms.
func (s *savedState) updateKeyForms(change func(*keyform.Set) bool) {
	s.updateFields(func(st *State) bool {
		return st.KeyForms.Watch(change, func(key string) { s.encoder.changed(st, key) })
	})
}

// updateFields is a cheaper update of the fields that stateEncoder does not cache.
func (s *savedState) updateFields(change func(*State) bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if change(&s.state) {
		s.version++
	}
}

// adopt makes st the source of sequence numbers. I5: It is saved before first
// use, so that a later run cannot assign its sequences to other messages.
func (s *savedState) adopt(ctx context.Context, st *State) error {
	s.ackMu.Lock()
	defer s.ackMu.Unlock()
	st = st.clone()
	st.Sink = nil // the sink has it
	var encoder stateEncoder
	text, err := s.appendState(nil, &encoder, st)
	if err != nil {
		return err
	}
	if err := s.o.Client.SaveState(ctx, text); err != nil {
		return fmt.Errorf("save epoch %d: %w", st.Epoch, err)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.state, s.encoder, s.checkpoints = *st, encoder, true
	s.version++
	s.written, s.durable = s.version, s.version
	return nil
}

// checkpoint saves the state on behalf of the sink; see sink.Broker.SetCheckpoint.
func (s *savedState) checkpoint(ctx context.Context) error {
	// The sink's context may outlive Run, which needs ackMu to finish.
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(s.cut, cancel)()
	s.ackMu.Lock()
	defer s.ackMu.Unlock()
	if !s.checkpoints {
		return errors.New("bridge: the sink is not running")
	}
	if err := s.o.Owner(); err != nil { // I8
		return err
	}
	s.mu.Lock()
	s.version++
	s.mu.Unlock()
	return s.saveChanges(ctx)
}

// stopCheckpoints turns them off while the sink's state and the bridge's may belong to
// different epochs, and after Run.
func (s *savedState) stopCheckpoints() {
	s.ackMu.Lock()
	defer s.ackMu.Unlock()
	s.checkpoints = false
}

func (s *savedState) checkpointsAllowed() bool {
	s.ackMu.Lock()
	defer s.ackMu.Unlock()
	return s.checkpoints
}

// isDurable reports whether all changes are saved.
func (s *savedState) isDurable() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.durable == s.version
}

// save is saveChanges for a caller that does not hold ackMu.
func (s *savedState) save(ctx context.Context) error {
	s.ackMu.Lock()
	defer s.ackMu.Unlock()
	return s.saveChanges(ctx)
}

// saveChanges saves the state if it has changed. The caller holds ackMu, so that
// no acknowledgement with an older state is in flight.
func (s *savedState) saveChanges(ctx context.Context) error {
	s.mu.Lock()
	version := s.version
	if s.durable == version {
		s.mu.Unlock()
		return nil
	}
	text, err := s.encode(&s.sent)
	s.mu.Unlock()
	if err != nil {
		return err
	}
	if err := s.o.Client.SaveState(ctx, text); err != nil {
		return fmt.Errorf("save new topics or producers: %w", err)
	}
	s.mu.Lock()
	s.written, s.durable = max(s.written, version), version
	s.mu.Unlock()
	return nil
}

// saveNotes saves sink state that must persist even if no acknowledgement
// follows. No session may be running.
func (s *savedState) saveNotes(ctx context.Context) {
	if s.stateful == nil {
		return
	}
	n := s.stateful.Notes()
	if n == s.notes {
		return
	}
	if err := s.checkpoint(ctx); err != nil {
		s.o.Logger.Warn("cannot save the sink state after a failure", "error", err)
		return
	}
	s.notes = n
}

// encode returns the state to save with the acknowledged position. The result is
// valid until the buffer is used again. The caller holds mu.
func (s *savedState) encode(buffer *[]byte) ([]byte, error) {
	text, err := s.appendState((*buffer)[:0], &s.encoder, &s.state)
	if _, copies := s.o.Client.(*server.Client); copies { // another client may keep the text
		*buffer = text
	}
	return text, err
}

func (s *savedState) appendState(dst []byte, e *stateEncoder, st *State) ([]byte, error) {
	text, err := e.append(dst, st)
	if err != nil || s.stateful == nil {
		return text, err
	}
	return appendSinkState(text, s.stateful.AppendState), nil
}

// acknowledge acknowledges a batch together with the resulting state, and
// returns the state's version. The caller holds ackMu.
func (s *savedState) acknowledge(ctx context.Context, batch, mark int64, counts *encode.TransactionCounts) (version int64, err error) {
	if s.stateful == nil && s.o.Transactions == nil {
		state, version, err := s.stateBytes()
		if err != nil {
			return 0, err
		}
		return version, s.o.Client.Ack(ctx, batch, state)
	}
	s.mark, s.counts = mark, counts
	s.mu.Lock()
	version = s.version
	s.mu.Unlock()
	return version, s.o.Client.AckLazy(ctx, batch, s)
}

// acknowledgeUpTo is like acknowledge for an ordinal, which may be inside a
// batch. It takes ackMu itself.
func (s *savedState) acknowledgeUpTo(ctx context.Context, ordinal, mark int64, counts *encode.TransactionCounts) error {
	s.ackMu.Lock()
	defer s.ackMu.Unlock()
	if s.stateful == nil && s.o.Transactions == nil {
		return s.o.Client.AckUpTo(ctx, ordinal, nil)
	}
	s.mark, s.counts = mark, counts
	return s.o.Client.AckUpTo(ctx, ordinal, s)
}

// stateBytes returns the state to save with the next acknowledgement, and its
// version; nil when the cursor has it.
func (s *savedState) stateBytes() ([]byte, int64, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.written == s.version {
		return nil, s.version, nil
	}
	text, err := s.encode(&s.sent)
	return text, s.version, err
}

// noteWritten records the version that the server accepted with an acknowledgement.
func (s *savedState) noteWritten(version int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.written = max(s.written, version)
}

// Acknowledged implements server.LazyState. AckLazy calls it.
func (s *savedState) Acknowledged(int64) {
	if s.mark > 0 { // else the batch has no messages
		s.stateful.Acknowledge(s.mark)
	}
	if s.o.Transactions != nil {
		s.mu.Lock()
		s.state.Transaction = s.counts
		s.mu.Unlock()
	}
}

// State implements server.LazyState.
func (s *savedState) State() ([]byte, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.encode(&s.fetched)
}
