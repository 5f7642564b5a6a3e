package bridge

import (
	"context"
	"math/rand/v2"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/meta"
	"github.com/binlogmq/binlogmq/sink"
	"github.com/binlogmq/binlogmq/test/testenv"
)

func TestReconcileLeavesTheNewestValueLast(t *testing.T) {
	lastValues := func(log []*record) map[string]string {
		last := map[string]string{}
		for _, r := range log {
			last[r.topic+" "+string(r.key)] = string(r.value)
		}
		return last
	}
	for seed := range testenv.ByTier[uint64](4, 12) {
		rng := rand.New(rand.NewPCG(seed, 4))
		h := randomHistory(t, rng, 60)
		broker := &readableSink{faultSink: newFaultSink(seed, 0)}
		end := event.Position{File: "log.1", Offset: h.offset, ServerUUID: "u"}
		for _, e := range h.events {
			end.GTIDs.Add(e.Txn.GTID)
		}
		publishWithoutState := func(kills int) {
			mem := new(meta.Memory)
			first := event.Cursor{Position: event.Position{File: "log.1", Offset: 4, ServerUUID: "u"}}
			first.Position.GTIDs.Add(event.GTID{SID: [16]byte{9}, Seq: 1})
			must(t, mem.Save(t.Context(), testID, &meta.Record{Cursor: first}))
			for ; ; kills-- {
				k := &killableStore{Memory: mem}
				r := newRig(t, h, k, 0, 64).run(func(o *Options) {
					o.Sink, o.BatchEvents, o.Exact, o.Born = broker, 1+rng.IntN(6), true, time.Now()
					o.SourceEnd = func(context.Context) (event.Position, error) { return end, nil }
				})
				r.wait(h.want[(len(h.want)-1)/(kills+1)].ordinal)
				if kills == 0 {
					must(t, r.stop())
					return
				}
				r.kill(k)
				must(t, broker.Reset(t.Context()))
			}
		}
		publishWithoutState(0)
		want := lastValues(broker.log)
		broker.set(func() { broker.log = slices.Delete(broker.log, len(broker.log)/5, len(broker.log)/3) })
		publishWithoutState(int(seed % 4))
		got := lastValues(broker.log)
		for key, value := range want {
			if got[key] != value {
				t.Fatalf("seed %d, %s: the last value is %q, want %q", seed, key, got[key], value)
			}
		}
		must(t, broker.Close(t.Context()))
	}
}

func TestGapScopes(t *testing.T) {
	b := testBridge(t, nil)
	b.saved.state.Reconciling = (&Reconcile{KeepOrder: true}).clone()
	// The second pass is a replay that starts with all gaps already saved.
	for range 2 {
		sequence := int64(0)
		expect := func(want bool, key string, partition int32, published, truncate bool) {
			t.Helper()
			sequence++
			if got := b.reconciler.mustSend(sink.NewSlab(sink.Message{Topic: "t", Partition: partition, Key: []byte(key), Sequence: sequence}).At(0), published, truncate); got != want {
				t.Errorf("message %d, key %q: sent %t, want %t", sequence, key, got, want)
			}
		}
		expect(false, "", 0, true, true)
		expect(false, "a", 0, true, false)
		expect(true, "a", 0, false, false)
		expect(true, "a", 0, true, false)
		expect(false, "b", 0, true, false)
		for i := range 2 * maxKeyGaps {
			expect(true, strconv.Itoa(i), 0, false, false)
		}
		expect(true, "b", 0, true, false)
		expect(false, "c", 1, true, false)
		expect(true, "", 1, true, true)
		expect(true, "c", 1, true, false)
	}
	if n := len(b.saved.state.Reconciling.Gaps); n > maxKeyGaps+3 {
		t.Errorf("%d gaps are saved", n)
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func TestMessagesAfterTheTopicsEndFillNoGap(t *testing.T) {
	id := func(n uint64) txnID { return txnID{gtid: event.GTID{SID: [16]byte{1}, Seq: n}} }
	rows, p := new(txnRows), new(present)
	rows.add(2, 0)
	p.txns.Store(&map[txnID]*txnRows{id(2): rows})
	for _, step := range []struct {
		txn  uint64
		row  int64
		more bool
	}{{1, 5, true}, {2, 1, true}, {2, 2, true}, {2, 3, false}, {3, 1, false}} {
		if got := p.reach(id(step.txn), step.row); got != step.more {
			t.Errorf("transaction %d, row %d: %t, want %t", step.txn, step.row, got, step.more)
		}
	}
}
