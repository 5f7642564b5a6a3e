package kafka

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/sink"
	"github.com/binlogmq/binlogmq/sink/kafka/internal/wire"
	"github.com/binlogmq/binlogmq/test/testenv"
)

// saved is a cursor with the state that belongs to it.
type saved struct {
	at    int
	state []byte
}

// replays publishes messages 0..total-1 through many sinks, each of which ends at some instant and is followed by one
// that begins at an older cursor. between is called with no sink there.
// With storeFirst, each sink ends only after a message is done, so that the next sink is likely to replay a stored one.
func replays(t *testing.T, o Options, topic string, parts int32, total int, seed uint64, storeFirst bool, between func(*rand.Rand)) error {
	rnd := rand.New(rand.NewPCG(1, seed))
	ctx := ctxFor(t, patience)
	cursors := []saved{{}}
	for attempt := 0; ; attempt++ {
		from := cursors[max(0, len(cursors)-1-rnd.IntN(4))]
		s := newSequenced(t, o, from.state, sink.Same)
		if _, err := s.Partitions(ctx, topic); err != nil {
			return err
		}
		if from.at == 0 { // as the owner does before it publishes
			cursors[0].state = s.AppendState(nil)
		}
		var f fates
		base, next := s.Mark(), from.at
		last := attempt > 60
		for next < total && (last || rnd.IntN(12) > 0) {
			n := min(1+rnd.IntN(150), total-next)
			if _, err := s.Publish(ctx, sink.NewSlab(numbered(&f, topic, parts, next, n)...)); err != nil {
				return err
			}
			next += n
			time.Sleep(time.Duration(rnd.IntN(1500)) * time.Microsecond)
		}
		if next == total {
			if err := s.Flush(ctx); err != nil {
				return err
			}
		}
		for storeFirst && next > from.at && ctx.Err() == nil {
			if ok, errs := f.count(); ok > 0 || len(errs) > 0 {
				break
			}
			time.Sleep(time.Millisecond)
		}
		if err := s.Close(ctx); err != nil {
			return err
		}
		done := 0
		for f.of != nil {
			if err, ok := f.of[int64(from.at+done)]; !ok || err != nil {
				break
			}
			done++
		}
		for _, err := range f.errs {
			if !errors.Is(err, sink.ErrReset) {
				return err
			}
		}
		if from.at+done == total {
			return nil
		}
		if done > 0 {
			k := rnd.IntN(done + 1)
			s.Acknowledge(base + int64(k))
			cursors = append(cursors, saved{from.at + k, s.AppendState(nil)})
		}
		if between != nil {
			between(rnd)
		}
	}
}

func stored(t *testing.T, cl *kfake.Cluster, topic string, parts int32) (out []*kgo.Record) {
	t.Helper()
	for p := range parts {
		for _, r := range readPartition(t, cl.ListenAddrs(), topic, p) {
			out = append(out, &kgo.Record{Partition: p, Key: r.Key, Value: r.Value})
		}
	}
	return out
}

// I2, I5, I7: a sink that ends at any instant and is followed by another one that replays from an older
// cursor stores each message once, in order.
func TestReplaysStoreOnce(t *testing.T) {
	for _, o := range []Options{
		{RequestsInFlight: 1},
		{RequestsInFlight: 5, Compression: "zstd"},
		{RequestsInFlight: 5, Compression: "lz4"},
	} {
		for _, every := range []int64{0, 60} {
			t.Run(fmt.Sprintf("%d in flight, %s, cut every %d", o.RequestsInFlight, o.Compression, every), func(t *testing.T) {
				if every == 0 || o.Compression != "lz4" {
					testenv.FullOnlyWithRace(t)
				}
				t.Parallel()
				var cut cutter
				cl := fakeCluster(t, kfake.NumBrokers(3), kfake.SeedTopics(6, "shop"), kfake.ListenFn(cut.listen))
				cut.every.Store(every)
				o := o
				o.Brokers, o.BatchBytes, o.requestBytes = cl.ListenAddrs(), 2000, 4000
				total := testenv.ByTier(2000, 8000)
				if err := replays(t, o, "shop", 6, total, uint64(every)+uint64(o.RequestsInFlight), false, func(rnd *rand.Rand) {
					if rnd.IntN(2) == 0 {
						cl.ShufflePartitionLeaders()
					}
				}); err != nil {
					t.Fatal(err)
				}
				cut.every.Store(0)
				verify(t, stored(t, cl, "shop", 6), total)
			})
		}
	}
}

// I7: a replay duplicates nothing, even if parts of it arrive after the lane has synchronized.
func TestAReplayInPiecesStoresOnce(t *testing.T) {
	cl := fakeCluster(t, kfake.NumBrokers(1), kfake.SeedTopics(2, "shop"))
	ctx := ctxFor(t, patience)
	o := at(cl.ListenAddrs())
	publish := func(s *Sink, first, n int) {
		t.Helper()
		if err := firstError(t, s, "shop", 2, first, n); err != nil {
			t.Fatal(err)
		}
	}
	s := newSequenced(t, o, nil, sink.Same)
	if _, err := s.Partitions(ctx, "shop"); err != nil {
		t.Fatal(err)
	}
	state := s.AppendState(nil)
	publish(s, 0, 100)
	if err := s.Close(ctx); err != nil {
		t.Fatal(err)
	}
	s = newSequenced(t, o, state, sink.Same)
	for first := 0; first < 120; first += 10 {
		publish(s, first, 10)
	}
	verify(t, stored(t, cl, "shop", 2), 120)
	s.Acknowledge(s.Mark())
	state = s.AppendState(nil)
	publish(newSequenced(t, o, state, sink.Same), 120, 10)
	verify(t, stored(t, cl, "shop", 2), 130)
}

// I7: replays of stored messages neither duplicate nor lose any. The mutants in tools/mutation
// show that this needs the search of the partition, and a fixed number for each message.
func TestGuardsMatter(t *testing.T) {
	testenv.FullOnlyWithRace(t)
	cl := fakeCluster(t, kfake.NumBrokers(1), kfake.SeedTopics(2, "shop"))
	const total = 3000
	o := Options{Brokers: cl.ListenAddrs(), BatchBytes: 2000}
	if err := replays(t, o, "shop", 2, total, 5, true, nil); err != nil {
		t.Fatal(err)
	}
	verify(t, stored(t, cl, "shop", 2), total)

	// A state that is not saved with its cursor is found out by the header seq, and does harm without it.
	for _, headers := range []bool{true, false} {
		cl := fakeCluster(t, kfake.NumBrokers(1), kfake.SeedTopics(1, "shop"))
		ctx := ctxFor(t, patience)
		msgs := func(f *fates, first, n int) []sink.Message {
			m := numbered(f, "shop", 1, first, n)
			for i := range m {
				if !headers {
					m[i].Headers = nil
				}
			}
			return m
		}
		s := newSequenced(t, at(cl.ListenAddrs()), nil, sink.Same)
		if _, err := s.Partitions(ctx, "shop"); err != nil {
			t.Fatal(err)
		}
		state := s.AppendState(nil)
		var f fates
		if _, err := s.Publish(ctx, sink.NewSlab(msgs(&f, 0, 100)...)); err != nil {
			t.Fatal(err)
		}
		if err := s.Close(ctx); err != nil { // some may be stored
			t.Fatal(err)
		}
		s = newSequenced(t, at(cl.ListenAddrs()), state, sink.Same)
		if _, err := s.Publish(ctx, sink.NewSlab(msgs(&f, 0, 100)...)); err != nil {
			t.Fatal(err)
		}
		if err := s.Flush(ctx); err != nil {
			t.Fatal(err)
		}
		// The cursor says 50, the state 0.
		s2 := newSequenced(t, at(cl.ListenAddrs()), state, sink.Same)
		var g fates
		_, err := s2.Publish(ctx, sink.NewSlab(msgs(&g, 50, 100)...))
		if err == nil {
			err = s2.Flush(ctx)
		}
		_, errs := g.count()
		n := len(stored(t, cl, "shop", 1))
		if headers && (len(errs) == 0 || !errors.Is(errs[0], ErrNotReplayed)) {
			t.Errorf("the seq header did not reveal the mismatch: %v, %v", err, errs)
		}
		if !headers && n == 150 && len(errs) == 0 {
			t.Error("a state of another cursor does no harm")
		}
	}
}

func permanent(err error) bool {
	var p interface{ Permanent() bool }
	return errors.As(err, &p) && p.Permanent()
}

// firstError publishes n messages from first on and returns the first error that comes of it.
func firstError(t *testing.T, s *Sink, topic string, parts int32, first, n int) error {
	t.Helper()
	ctx := ctxFor(t, patience)
	if _, err := s.Partitions(ctx, topic); err != nil {
		return err
	}
	var f fates
	if _, err := s.Publish(ctx, sink.NewSlab(numbered(&f, topic, parts, first, n)...)); err != nil {
		return err
	}
	if err := s.Flush(ctx); err != nil {
		return err
	}
	if _, errs := f.count(); len(errs) > 0 {
		return errs[0]
	}
	return nil
}

func TestBrokerDisagrees(t *testing.T) {
	for _, code := range []*kerr.Error{kerr.OutOfOrderSequenceNumber, kerr.UnknownProducerID} {
		cl := fakeCluster(t, kfake.NumBrokers(1), kfake.SeedTopics(2, "shop"))
		s := newSequenced(t, at(cl.ListenAddrs()), nil, sink.Same)
		cl.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.Produce}, Err: code, Count: 4})
		if err := firstError(t, s, "shop", 2, 0, 100); err != nil {
			t.Fatalf("%v for a while: %v", code, err)
		}
		verify(t, stored(t, cl, "shop", 2), 100)
		s.Acknowledge(s.Mark())
		state := s.AppendState(nil)
		if err := s.Close(ctxFor(t, patience)); err != nil {
			t.Fatal(err)
		}
		s = newSequenced(t, Options{Brokers: cl.ListenAddrs(), disagreeAfter: 300 * time.Millisecond}, state, sink.Same)
		h := cl.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.Produce}, Topic: "shop", Partitions: []int32{1}, Err: code, Count: -1})
		err := firstError(t, s, "shop", 2, 100, 100)
		h.Remove()
		if !errors.Is(err, ErrDisagree) || !permanent(err) || !strings.Contains(err.Error(), "shop partition 1") {
			t.Errorf("%v for long: %v", code, err)
		}
	}
}

// I4, I7: a frozen predecessor that resumes from a copy of the state may reach a topic first. Its
// messages are not duplicated, even if they are incomplete or other producers write there.
func TestTopicOfAFrozenPredecessor(t *testing.T) {
	for name, n := range map[string][2]int{"it has sent the half": {60, 120}, "all": {120, 120}, "a few, in batches that are not ours": {7, 120}} {
		for _, others := range []bool{false, true} {
			t.Run(fmt.Sprintf("%s, others %v", name, others), func(t *testing.T) {
				t.Parallel()
				cl := fakeCluster(t, kfake.NumBrokers(1), kfake.SeedTopics(2, "shop"))
				o := at(cl.ListenAddrs())
				if others {
					other, err := kgo.NewClient(kgo.SeedBrokers(cl.ListenAddrs()...), kgo.RecordPartitioner(kgo.ManualPartitioner()))
					if err != nil {
						t.Fatal(err)
					}
					defer other.Close()
					for p := range int32(2) {
						if err := other.ProduceSync(ctxFor(t, patience), &kgo.Record{Topic: "shop", Partition: p, Value: []byte("other")}).FirstErr(); err != nil {
							t.Fatal(err)
						}
					}
				}
				first := newSequenced(t, o, nil, sink.Same)
				state := first.AppendState(nil) // of no topic
				if err := firstError(t, first, "shop", 2, 0, n[0]); err != nil {
					t.Fatal(err)
				}
				second := newSequenced(t, o, state, sink.Same)
				if err := firstError(t, second, "shop", 2, 0, n[1]); err != nil {
					t.Fatal(err)
				}
				second.Acknowledge(second.Mark())
				if err := firstError(t, newSequenced(t, o, second.AppendState(nil), sink.Same), "shop", 2, n[1], 30); err != nil {
					t.Fatal(err)
				}
				verify(t, slices.DeleteFunc(stored(t, cl, "shop", 2), func(r *kgo.Record) bool { return string(r.Value) == "other" }), n[1]+30)
			})
		}
	}
}

// I8: an older producer epoch cannot write after a newer one.
func TestNewerEpochWins(t *testing.T) {
	for _, inLog := range []bool{false, true} {
		cl := fakeCluster(t, kfake.NumBrokers(1), kfake.SeedTopics(1, "shop"))
		old := newSequenced(t, at(cl.ListenAddrs()), nil, sink.Same)
		if err := firstError(t, old, "shop", 1, 0, 10); err != nil {
			t.Fatal(err)
		}
		young := newSequenced(t, at(cl.ListenAddrs()), old.AppendState(nil), sink.Moved)
		if a, b := old.sequences.identity(), young.sequences.identity(); a.producerID != b.producerID || a.epoch+1 != b.epoch {
			t.Fatalf("identities %+v and %+v", a, b)
		}
		if err := firstError(t, young, "shop", 1, 10, 10); err != nil {
			t.Fatal(err)
		}
		if inLog { // its own search finds the newer one
			old.Acknowledge(old.Mark())
			if err := old.Reset(ctxFor(t, patience)); err != nil {
				t.Fatal(err)
			}
		}
		err := firstError(t, old, "shop", 1, 20, 10)
		if !errors.Is(err, ErrSuperseded) || !permanent(err) {
			t.Errorf("the old producer epoch continues: %v", err)
		}
		verify(t, stored(t, cl, "shop", 1), 20)
	}
}

func TestLostMessagesStopTheSink(t *testing.T) {
	cl := fakeCluster(t, kfake.NumBrokers(1), kfake.SeedTopics(1, "shop"))
	s := newSequenced(t, at(cl.ListenAddrs()), nil, sink.Same)
	if err := firstError(t, s, "shop", 1, 0, 10); err != nil {
		t.Fatal(err)
	}
	s.Acknowledge(s.Mark())
	state := s.AppendState(nil)
	withAdmin(t, cl.ListenAddrs(), func(ctx context.Context, c *kadm.Client) error {
		if _, err := c.DeleteTopics(ctx, "shop"); err != nil {
			return err
		}
		_, err := c.CreateTopic(ctx, 1, 1, nil, "shop")
		return err
	})
	s = newSequenced(t, Options{Brokers: cl.ListenAddrs(), disagreeAfter: 100 * time.Millisecond}, state, sink.Same)
	err := firstError(t, s, "shop", 1, 10, 10)
	if !errors.Is(err, ErrLostMessages) || !permanent(err) {
		t.Error(err)
	}
	if n := len(stored(t, cl, "shop", 1)); n != 0 {
		t.Errorf("%d messages stored", n)
	}
}

// I5: under another configuration a new producer identity begins, if all that was stored is acknowledged.
func TestChangedConfiguration(t *testing.T) {
	testenv.FullOnlyWithRace(t)
	t.Parallel()
	cl := fakeCluster(t, kfake.NumBrokers(2), kfake.SeedTopics(3, "shop"))
	o := at(cl.ListenAddrs())
	s := newSequenced(t, o, nil, sink.Same)
	if err := firstError(t, s, "shop", 3, 0, 30); err != nil {
		t.Fatal(err)
	}
	mark := s.Mark()
	s.Acknowledge(mark - 1)
	behind := s.AppendState(nil)
	s.Acknowledge(mark)
	drained := s.AppendState(nil)

	again := newSink(t, Options{Brokers: o.Brokers, Delivery: Sequenced, Deployment: "test", Destination: "shop", Sink: "out"})
	ctx := ctxFor(t, patience)
	if _, err := again.Restore(ctx, behind, sink.Changed); !errors.Is(err, ErrNotDrained) || !permanent(err) || !strings.Contains(err.Error(), "SIGTERM") {
		t.Fatalf("a message is stored and not acknowledged: %v", err)
	}
	fresh, err := again.Restore(ctx, drained, sink.Changed)
	if err != nil || !fresh {
		t.Fatal(fresh, err)
	}
	was, is := s.sequences.identity(), again.sequences.identity()
	if was.epoch+1 != is.epoch || was.producerID != is.producerID {
		t.Errorf("identities %+v, %+v", was, is)
	}
	if err := firstError(t, again, "shop", 3, 30, 30); err != nil {
		t.Fatal(err)
	}
	verify(t, stored(t, cl, "shop", 3), 60)

	// In another cluster, the ID belongs to another producer.
	other := fakeCluster(t, kfake.NumBrokers(1), kfake.ClusterID("another"), kfake.SeedTopics(3, "shop"))
	moved := newSequenced(t, at(other.ListenAddrs()), drained, sink.Same)
	if id := moved.sequences.identity(); id.cluster != "another" || id.epoch != 0 || moved.sequences.topic("shop") != nil {
		t.Errorf("identity in another cluster: %+v", id)
	}
	// Topics that are gone need no draining.
	withAdmin(t, cl.ListenAddrs(), func(ctx context.Context, c *kadm.Client) error {
		_, err := c.DeleteTopics(ctx, "shop")
		return err
	})
	if fresh, err := newSink(t, Options{Brokers: o.Brokers, Delivery: Sequenced, Deployment: "test", Destination: "shop", Sink: "out"}).Restore(ctx, behind, sink.Changed); err != nil || !fresh {
		t.Errorf("the topic is gone: %v", err)
	}
	if _, err := again.Restore(ctx, []byte{9}, sink.Same); !permanent(err) {
		t.Errorf("a state of another version: %v", err)
	}
}

// D9: while no broker answers, the state waits and the status says why.
func TestRestoreWaits(t *testing.T) {
	const addr = "127.0.0.1:1"
	s := newSink(t, Options{Brokers: []string{addr}, Delivery: Sequenced, Deployment: "test", Destination: "shop", Sink: "out"})
	ctx, cancel := context.WithCancel(ctxFor(t, patience))
	done := make(chan error, 1)
	go func() {
		_, err := s.Restore(ctx, nil, sink.Same)
		done <- err
	}()
	for s.Status().Err == nil {
		time.Sleep(time.Millisecond)
	}
	if err := s.Status().Err; !strings.Contains(err.Error(), addr) {
		t.Error(err)
	}
	cancel()
	if err := <-done; !errors.Is(err, context.Canceled) {
		t.Error(err)
	}
	if err := s.Status().Err; err != nil {
		t.Error(err)
	}
}

// Other writers are walked over; what they wrote is never taken for ours.
func TestOthersWriteToo(t *testing.T) {
	testenv.FullOnlyWithRace(t)
	cl := fakeCluster(t, kfake.NumBrokers(1), kfake.SeedTopics(2, "shop"))
	other, err := kgo.NewClient(kgo.SeedBrokers(cl.ListenAddrs()...), kgo.RecordPartitioner(kgo.ManualPartitioner()))
	if err != nil {
		t.Fatal(err)
	}
	defer other.Close()
	const total = 3000
	if err := replays(t, Options{Brokers: cl.ListenAddrs(), BatchBytes: 2000}, "shop", 2, total, 7, false, func(rnd *rand.Rand) {
		for range rnd.IntN(4) {
			if err := other.ProduceSync(ctxFor(t, patience), &kgo.Record{Topic: "shop", Partition: int32(rnd.IntN(2)), Value: []byte("other")}).FirstErr(); err != nil {
				t.Fatal(err)
			}
		}
	}); err != nil {
		t.Fatal(err)
	}
	var ours []*kgo.Record
	for _, r := range stored(t, cl, "shop", 2) {
		if string(r.Value) != "other" {
			ours = append(ours, r)
		}
	}
	verify(t, ours, total)
}

// In an emptied partition the offsets give the count, unless other producers wrote there.
func TestDeletedRecords(t *testing.T) {
	for _, others := range []bool{false, true} {
		cl := fakeCluster(t, kfake.NumBrokers(1), kfake.SeedTopics(1, "shop"))
		s := newSequenced(t, at(cl.ListenAddrs()), nil, sink.Same)
		if err := firstError(t, s, "shop", 1, 0, 10); err != nil {
			t.Fatal(err)
		}
		if others {
			other, err := kgo.NewClient(kgo.SeedBrokers(cl.ListenAddrs()...))
			if err == nil {
				err = other.ProduceSync(ctxFor(t, patience), &kgo.Record{Topic: "shop", Value: []byte("other")}).FirstErr()
				other.Close()
			}
			if err != nil {
				t.Fatal(err)
			}
			if err := firstError(t, s, "shop", 1, 10, 1); err != nil { // sees it
				t.Fatal(err)
			}
		}
		s.Acknowledge(3)
		state := s.AppendState(nil)
		withAdmin(t, cl.ListenAddrs(), func(ctx context.Context, c *kadm.Client) error {
			ends, err := c.ListEndOffsets(ctx, "shop")
			if err == nil {
				_, err = c.DeleteRecords(ctx, ends.Offsets())
			}
			return err
		})
		s = newSequenced(t, at(cl.ListenAddrs()), state, sink.Same)
		err := firstError(t, s, "shop", 1, 3, 20)
		if others {
			if !errors.Is(err, ErrUnknowable) || !permanent(err) {
				t.Errorf("others write: %v", err)
			}
			continue
		}
		if err != nil {
			t.Fatal(err)
		}
		recs := readPartition(t, cl.ListenAddrs(), "shop", 0)
		if len(recs) != 13 || string(recs[0].Value) != "10" {
			t.Errorf("%d records, the first %q", len(recs), recs[0].Value)
		}
	}
}

// I5: a producer identity continues with the partitions that a topic had.
func TestMorePartitions(t *testing.T) {
	cl := fakeCluster(t, kfake.NumBrokers(1), kfake.SeedTopics(3, "shop"))
	o := Options{Brokers: cl.ListenAddrs(), metadataEvery: 20 * time.Millisecond}
	s := newSequenced(t, o, nil, sink.Same)
	if err := firstError(t, s, "shop", 3, 0, 30); err != nil {
		t.Fatal(err)
	}
	withAdmin(t, cl.ListenAddrs(), func(ctx context.Context, c *kadm.Client) error {
		_, err := c.UpdatePartitions(ctx, 5, "shop")
		return err
	})
	time.Sleep(60 * time.Millisecond)
	if err := firstError(t, s, "shop", 3, 30, 30); err != nil {
		t.Fatal(err)
	}
	s.Acknowledge(s.Mark())
	s2 := newSequenced(t, o, s.AppendState(nil), sink.Same)
	if n, err := s2.Partitions(ctxFor(t, patience), "shop"); n != 3 || err != nil {
		t.Fatal(n, err)
	}
	if err := firstError(t, s2, "shop", 3, 60, 30); err != nil {
		t.Fatal(err)
	}
	verify(t, stored(t, cl, "shop", 5), 90)
	s2.Acknowledge(s2.Mark())
	s3 := newSequenced(t, o, s2.AppendState(nil), sink.Changed)
	if n, err := s3.Partitions(ctxFor(t, patience), "shop"); n != 5 || err != nil {
		t.Fatal(n, err)
	}
}

func TestLastSeqHeaders(t *testing.T) {
	var f fates
	msgs := numbered(&f, "shop", 1, 5, 40)
	for i := range msgs {
		if i%2 == 1 {
			msgs[i].Headers = append(msgs[i].Headers, sink.Header{Name: "sub", Value: []byte("3")})
		}
	}
	for _, name := range []string{"none", "gzip", "snappy", "lz4", "zstd"} {
		c := mustCompressor(t, name)
		for n := 1; n <= len(msgs); n++ {
			raw, _, err := wire.AppendBatch(nil, wire.BatchParams{}, entriesOf(msgs[:n]), c, nil)
			if err != nil {
				t.Fatal(err)
			}
			got, err := lastSeqHeaders(raw, 100)
			want := uint16(0)
			if n%2 == 0 {
				want = 3
			}
			if err != nil || got != (replayCheck{int64(99 + n), int64(4 + n), want, true}) {
				t.Fatalf("%s: %+v, %v", name, got, err)
			}
			if n < 20 {
				for cut := range raw {
					lastSeqHeaders(raw[:cut], 0) //nolint:errcheck // must not panic
				}
			}
		}
	}
	msgs[0].Headers = nil
	raw, _, err := wire.AppendBatch(nil, wire.BatchParams{}, entriesOf(msgs[:1]), mustCompressor(t, "none"), nil)
	if err != nil {
		t.Fatal(err)
	}
	if got, err := lastSeqHeaders(raw, 0); got.ok || err != nil {
		t.Errorf("without headers: %+v, %v", got, err)
	}
}

func FuzzLastSeqHeaders(f *testing.F) {
	raw, _, err := wire.AppendBatch(nil, wire.BatchParams{}, entriesOf(numbered(nil, "shop", 1, 0, 3)), mustCompressor(f, "none"), nil)
	if err != nil {
		f.Fatal(err)
	}
	f.Add(raw)
	f.Fuzz(func(t *testing.T, raw []byte) {
		if len(raw) > 22 && raw[22]&7 == 0 { // uncompressed
			lastSeqHeaders(raw, 0) //nolint:errcheck // must not panic
		}
	})
}

func TestRecreatedTopicIsExplainedFromTheStart(t *testing.T) {
	cl := fakeCluster(t, kfake.NumBrokers(1), kfake.SeedTopics(1, "shop"))
	s := newSequenced(t, Options{Brokers: cl.ListenAddrs(), disagreeAfter: time.Hour}, nil, sink.Same)
	ctx := ctxFor(t, patience)
	var f fates
	publish := func(first int) {
		if _, err := s.Publish(ctx, sink.NewSlab(numbered(&f, "shop", 1, first, 5)...)); err != nil {
			t.Fatal(err)
		}
	}
	// await checks every error that the status shows before code.
	await := func(code errcode.Code) {
		for ; ctx.Err() == nil; time.Sleep(time.Millisecond) {
			err := s.Status().Err
			if err != nil && (!strings.HasPrefix(err.Error(), "[KAFKA_") || !strings.Contains(err.Error(), "; fix: ")) {
				t.Fatalf("no code or fix: %v", err)
			}
			if errcode.Of(err) == code {
				return
			}
		}
		t.Fatalf("no %s: %v", code, s.Status().Err)
	}
	publish(0)
	if err := s.Flush(ctx); err != nil {
		t.Fatal(err)
	}
	withAdmin(t, cl.ListenAddrs(), func(ctx context.Context, c *kadm.Client) error {
		_, err := c.DeleteTopic(ctx, "shop")
		return err
	})
	publish(5)
	await(errcode.KafkaTopicDeleted)
	if err := cl.CreateTopic("shop", 1, nil); err != nil {
		t.Fatal(err)
	}
	await(errcode.KafkaMessagesLost)
	if _, errs := f.count(); len(errs) > 0 {
		t.Errorf("the sink stopped before its time: %v", errs)
	}
}
