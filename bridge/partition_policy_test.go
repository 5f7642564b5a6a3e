package bridge

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/binlogmq/binlogmq/bridge/encode"
	"github.com/binlogmq/binlogmq/meta"
	"github.com/binlogmq/binlogmq/sink"
	"github.com/binlogmq/binlogmq/sink/sinktest"
	"github.com/binlogmq/binlogmq/test/testenv/configtest"
)

// policyOf returns the policy of a Kafka sink whose file names a partition count, or 0.
func policyOf(mirror bool, named int32) PartitionPolicy {
	s := configtest.Sink(fmt.Sprint("mirror: ", mirror))
	s.Kafka.Topics.Partitions = named
	return NewPartitionPolicy(s)
}

// countingBroker knows only its partition counts.
type countingBroker struct {
	sink.Sink
	sinktest.Inert
	counts map[string]int32
}

func (b countingBroker) Recount(context.Context, []string) (map[string]int32, error) {
	return b.counts, nil
}

func TestUnusedPartitions(t *testing.T) {
	st := &State{Partitions: map[string]int32{"a": 3, "b": 3, "c": 3, "same": 3}}
	broker := countingBroker{counts: map[string]int32{"a": 6, "b": 8, "c": 6, "same": 3}}
	for name, c := range map[string]struct {
		policy  PartitionPolicy
		pending bool
		text    string
	}{
		"a change log":               {policyOf(false, 0), true, "topic a and 2 more: added partitions are not in use yet"},
		"a mirror":                   {policyOf(true, 0), false, "topic a and 1 more: the mirror uses only 3 of 6 partitions"},
		"its fix":                    {policyOf(true, 3), false, "`kafka.topics.partitions: 6`"},
		"a count that no topic has":  {policyOf(true, 12), false, "`kafka.topics.partitions: 6`"},
		"a count that one topic has": {policyOf(true, 8), true, "topic b: added partitions are not in use yet"},
	} {
		unused, err := c.policy.Unused(t.Context(), broker, st)
		problem, fix := unused.Describe()
		if err != nil || unused.Pending() != c.pending || !strings.Contains(problem+fix, c.text) {
			t.Errorf("%s: %v, pending: %t, %s; fix: %s", name, err, unused.Pending(), problem, fix)
		}
	}
}

// An idle topic keeps its count through any number of epochs, however many topics there are.
func TestMirrorRemembersEveryPartitionCount(t *testing.T) {
	st := new(State).clone()
	for i := range 2 * maxEarlierTopics {
		st.Partitions[fmt.Sprint("t", i)] = 3
	}
	mirror := policyOf(true, 0)
	for range 3 {
		st.forget(mirror)
	}
	if idle, fresh := mirror.InUse(st, "t7", 6), mirror.InUse(st, "new", 6); idle != 3 || fresh != 6 {
		t.Errorf("an idle topic gets %d partitions, and a new one %d", idle, fresh)
	}
}

// I4: the messages of a key stay in one partition, also under new settings.
func TestMirrorKeepsItsPartitionCount(t *testing.T) {
	table := testTable(t, "a", true)
	h, store := &history{offset: 4}, new(meta.Memory)
	for _, step := range []struct {
		name             string
		available, named int32
		keyChange        string
		want             int32
	}{
		{"the first start", 3, 0, encode.SplitKeyChange, 3},
		{"added partitions", 5, 0, encode.SplitKeyChange, 3},
		{"a new epoch", 5, 0, encode.UpdateKeyChange, 3},
		{"the named count", 5, 5, encode.UpdateKeyChange, 5},
		{"without that line", 5, 0, encode.SplitKeyChange, 5},
	} {
		h.begin()
		for id := range int64(20) {
			h.rows(table, change{nil, &testRow{id, "x", 0}})
		}
		h.end()
		out := newFaultSink(1, 0)
		out.parts["shop.a"] = step.available
		r := start(t, h, store, out, 0, func(o *Options) {
			o.PartitionPolicy = policyOf(true, step.named)
			o.KeyChange = step.keyChange
		})
		err := r.stopAfter(out, 0, 20)
		must(t, errors.Join(err, out.Close(t.Context())))
		if len(out.log) != 20 {
			t.Fatalf("%s: %d messages", step.name, len(out.log))
		}
		for _, m := range out.log {
			if want := sink.Partition(m.key, step.want); m.part != want {
				t.Errorf("%s: %s belongs in partition %d", step.name, m, want)
			}
		}
	}
}

// Nodes of a release without that setting must get the same digest.
func TestOldKeyTombstonesChangeOnlyTheFingerprint(t *testing.T) {
	without := testOptions(nil)
	with := testOptions(func(o *Options) { o.OldKeyTombstones = true })
	if with.fingerprint() == without.fingerprint() || with.recipe().digest() != without.recipe().digest() {
		t.Errorf("%s against %s", with.recipe().encode(), without.recipe().encode())
	}
}
