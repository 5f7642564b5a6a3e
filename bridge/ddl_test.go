package bridge

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/meta"
)

// truncating is a codec of a format in which TRUNCATE is a message of its table.
type truncating struct {
	textCodec
	padding int
}

func (*truncating) Truncates() bool { return true }

func (c *truncating) AppendTruncate(dst []byte, e *event.Event, schema, table string) []byte {
	return fmt.Appendf(dst, "empty %s.%s%s", schema, table, strings.Repeat(".", c.padding))
}

// TestReconcileTruncateI7: where the cursor is lost, topics are asked for messages of statements among their rows, too, whatever the
// configuration says by now of statements.
func TestReconcileTruncateI7(t *testing.T) {
	h := &history{offset: 4}
	table := testTable(t, "a", true)
	for i := range int64(4) {
		h.begin()
		h.rows(table, change{nil, &testRow{i, "x", 0}})
		h.end()
		h.begin()
		h.ddl("TRUNCATE a", "ddl")
		h.end()
	}
	broker := &readableSink{faultSink: newFaultSink(1, 1<<30)}
	end := event.Position{File: "log.1", Offset: h.offset, ServerUUID: "u"}
	for _, e := range h.events {
		end.GTIDs.Add(e.Txn.GTID)
	}
	for round := range 4 {
		c := event.Cursor{Position: event.Position{File: "log.1", Offset: 4, ServerUUID: "u"}}
		c.Position.GTIDs.Add(event.GTID{SID: [16]byte{9}, Seq: 1})
		k := &killableStore{Memory: new(meta.Memory)} // the cursors are gone
		if round > 1 {                                // or the comparison is asked for
			st := NewState(time.Now())
			st.Reconcile(time.UnixMilli(1))
			var err error
			if c.State, err = st.Encode(); err != nil {
				t.Fatal(err)
			}
		}
		if err := k.Save(context.Background(), testID, &meta.Record{Cursor: c}); err != nil {
			t.Fatal(err)
		}
		r := newRig(t, h, k, 0, 64).run(func(o *Options) {
			o.Sink, o.Codec, o.Exact, o.Born = broker, new(truncating), true, time.Now()
			switch round {
			case 1, 2:
				o.DDLTopic = "" // which gives the message another sequence
			case 3:
				o.Codec = new(textCodec) // which writes none
			}
			o.SourceEnd = func(context.Context) (event.Position, error) { return end, nil }
		})
		r.wait(h.want[len(h.want)-1].ordinal)
		if err := r.stop(); err != nil {
			t.Fatal(err)
		}
		time.Sleep(2 * time.Millisecond) // Born differs
	}
	seen := map[string]int{}
	for _, r := range broker.log {
		seen[fmt.Sprintf("%s %s %s %s", r.topic, r.headers["gtid"], r.headers["row"], r.headers["sub"])]++
	}
	for id, n := range seen {
		if n != 1 {
			t.Errorf("%s is stored %d times", id, n)
		}
	}
	if len(seen) != 12 {
		t.Errorf("%d messages are stored, want 12: %v", len(seen), seen)
	}
	if err := broker.Close(context.Background()); err != nil {
		t.Fatal(err)
	}
}
