package bridge

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/binlogmq/binlogmq/internal/value/keyform"
	"github.com/binlogmq/binlogmq/test/testenv"
)

// I5: Whatever was pinned since the last save is in the next one.
func TestEncodedStateFollowsChanges(t *testing.T) {
	testenv.FullOnlyWithRace(t)
	s := &savedState{o: &Options{}, state: *NewState(time.Time{})}
	topics, random := &topics{saved: s}, rand.New(rand.NewPCG(1, 1))
	for step := range 600 {
		name := fmt.Sprintf(`t"é%d`, random.IntN(80))
		switch random.IntN(6) {
		case 0:
			topics.PinKeySchema(name, int32(step))
		case 1:
			topics.KeyForms(func(f *keyform.Set) bool { return f.Add(name, keyform.Form{Table: fmt.Sprint(step / 100)}) })
		case 2:
			topics.KeyForms(func(f *keyform.Set) bool { return f.ForgetCurrent(name) })
		default:
			s.updateEntries(name, func(st *State) bool {
				delete(st.EarlierPartitions, name)
				pin(&st.Partitions, name, int32(step))
				pin(&st.Limits, name, step)
				pin(&st.EmptyTopics, name, true)
				return true
			})
		}
		if step%200 == 100 {
			s.update(func(st *State) bool { st.forget(PartitionPolicy{}); return true })
		}
		want := s.state
		want.Sink = make([]byte, maxInlineSink+step%2)
		text := appendSinkState(built(s.State()), func(dst []byte) []byte { return append(dst, want.Sink...) })
		if got, want := built(built(ParseState(text)).Encode()), built(want.Encode()); !bytes.Equal(got, want) {
			t.Fatalf("step %d saves\n%s\nwant\n%s", step, got, want)
		}
	}
}

func TestEncodingDoesNotGrowWithTheTables(t *testing.T) {
	testenv.FullOnlyWithRace(t)
	allocations := func(tables int) float64 {
		s := &savedState{o: &Options{}, state: *NewState(time.Time{})}
		topics, next := &topics{saved: s}, 0
		addTable := func() {
			next++
			topics.KeyForms(func(f *keyform.Set) bool { return f.Add(fmt.Sprint(next), keyform.Form{}) })
		}
		for range tables {
			addTable()
		}
		return testing.AllocsPerRun(50, func() {
			addTable()
			built(s.State())
		})
	}
	if small, large := allocations(1500), allocations(15_000); large > 2*small {
		t.Errorf("saving a new table takes %.0f allocations, and %.0f with ten times the tables", small, large)
	}
}
