package connector

import (
	"context"
	"errors"
	"fmt"
	"net"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/connector/binlog"
	"github.com/binlogmq/binlogmq/connector/ddl"
	"github.com/binlogmq/binlogmq/connector/schema"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/internal/lib/finding"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
	"github.com/binlogmq/binlogmq/test/testenv/configtest"
)

func newUnit(t *testing.T) *Connector {
	t.Helper()
	c, err := New(Options{Config: configtest.Reading("shop", "127.0.0.1:1", "u", "hunter2")})
	if err != nil {
		t.Fatal(err)
	}
	return c
}

func TestNew(t *testing.T) {
	for start, want := range map[string]errcode.Code{"yesterday": errcode.SourceInvalidOptions, config.StartSnapshot: ""} {
		d := *configtest.Destination("")
		d.Start = start
		if _, err := New(Options{Config: d}); errcode.Of(err) != want {
			t.Errorf("start %s: %v", start, err)
		}
	}
	if o := newUnit(t).opt; o.ReadTimeout != 3*o.Config.Source.Heartbeat.Value() {
		t.Errorf("the read timeout is %v", o.ReadTimeout)
	}
}

func TestRepeatedCorruptionStops(t *testing.T) {
	r := &reader{c: newUnit(t)}
	var stop *StopError
	for i := range 3 {
		if got := r.classify(binlog.ErrChecksum); errors.As(got, &stop) != (i == 2) {
			t.Errorf("corruption %d: %v", i, got)
		}
	}
}

// The transaction that was open when the link broke comes again: what was put is skipped, once it is proven the same (D2).
func TestReplayOfOpenTransaction(t *testing.T) {
	txn := func(seq uint64, uuid string) *event.Txn {
		return &event.Txn{GTID: event.GTID{SID: [16]byte{1}, Seq: seq}, File: "binlog.000001", Start: 100 * seq, ServerUUID: uuid}
	}
	rows := func(x *event.Txn, ordinal int64, n uint32) *event.Event {
		return &event.Event{Kind: event.Rows, Op: event.Insert, Ordinal: ordinal, Rows: n, Txn: x}
	}
	begin := func(x *event.Txn) *event.Event { return &event.Event{Kind: event.Begin, Txn: x} }
	end := func(x *event.Txn, ordinal int64) *event.Event {
		return &event.Event{Kind: event.End, Ordinal: ordinal, Txn: x}
	}
	a := txn(7, "u")
	for name, c := range map[string]struct {
		again []*event.Event
		want  string // ordinals that pass, or part of the error
	}{
		"same":            {[]*event.Event{begin(a), rows(a, 11, 2), rows(a, 13, 3), rows(a, 16, 1), end(a, 17)}, "16 17"},
		"nothing more":    {[]*event.Event{begin(a), rows(a, 11, 2), rows(a, 13, 3), end(a, 16)}, "16"},
		"another GTID":    {[]*event.Event{begin(txn(8, "u"))}, "is gone"},
		"another server":  {[]*event.Event{begin(txn(7, "v"))}, "server changed"},
		"shorter":         {[]*event.Event{begin(a), rows(a, 11, 2), end(a, 13)}, "different row changes"},
		"other borders":   {[]*event.Event{begin(a), rows(a, 11, 9)}, "different row changes"},
		"DDL in between":  {[]*event.Event{begin(a), rows(a, 11, 2), {Kind: event.DDL, Ordinal: 13, Txn: a}, rows(a, 14, 3), end(a, 17)}, "different row changes"},
		"no GTID, moved":  {[]*event.Event{begin(&event.Txn{File: "binlog.000001", Start: 701, ServerUUID: "u"})}, "is gone"},
		"GTID disappears": {[]*event.Event{begin(&event.Txn{File: "binlog.000001", Start: 700, ServerUUID: "u"})}, "is gone"},
	} {
		r := &reader{c: newUnit(t), history: schema.NewHistory(nil), put: func(context.Context, []*event.Event) error { return nil }, ordinal: 10, done: 10}
		for _, e := range []*event.Event{begin(a), rows(a, 11, 2), rows(a, 13, 3)} {
			if err := r.emit(t.Context(), e); err != nil {
				t.Fatal(err)
			}
		}
		if err := r.flush(t.Context()); err != nil || r.done != 15 || r.ordinal != 10 || r.open == nil {
			t.Fatalf("%v, %+v", err, r)
		}
		r.replay = true
		got := ""
		for _, e := range c.again {
			if err := r.emit(t.Context(), e); err != nil {
				got = err.Error()
				break
			}
		}
		if got == "" {
			for _, e := range r.batch {
				got = strings.TrimSpace(fmt.Sprint(got, " ", e.Ordinal))
			}
		}
		if !strings.Contains(got, c.want) || !strings.Contains(c.want, " ") && got != c.want {
			t.Errorf("%s: %q, want %q", name, got, c.want)
		}
	}
}

// A source that is down is asked again, by no more goroutines than the first time; the context ends it; no secret is in the error.
func TestSourceDown(t *testing.T) {
	const addr = "127.0.0.1:1"
	c := newUnit(t)
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan error)
	go func() {
		done <- c.Read(ctx, event.Cursor{}, func(context.Context, []*event.Event) error { return nil })
	}()
	attempts := func(n int64) {
		for c.Status().Reconnects < n {
			time.Sleep(10 * time.Millisecond)
		}
	}
	attempts(2)
	goroutines := runtime.NumGoroutine()
	attempts(5)
	for deadline := time.Now().Add(5 * time.Minute); runtime.NumGoroutine() > goroutines; time.Sleep(10 * time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatalf("%d goroutines after 2 attempts, %d after 5", goroutines, runtime.NumGoroutine())
		}
	}
	if st := c.Status(); st.Connected || st.Err == nil || strings.Contains(st.Err.Error(), "hunter2") || !strings.Contains(st.Err.Error(), addr) {
		t.Errorf("%+v", st)
	}
	cancel()
	if err := <-done; !errors.Is(err, context.Canceled) {
		t.Error(err)
	}
	found := c.Check(t.Context())
	if len(found) != 1 || found[0].Severity != finding.Error || found[0].Fix == "" {
		t.Errorf("%+v", found)
	}
}

// A server that accepts the connection and stays silent causes a timeout.
func TestSilentServer(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	c := newUnit(t)
	c.servers.Addresses, c.dialer.Timeout = []string{l.Addr().String()}, 50*time.Millisecond
	if _, _, err := c.servers.Connect(t.Context()); err == nil {
		t.Error("connected")
	}
}

// small is a schema.Store that takes nothing.
type small struct{ asked int }

func (*small) Load(context.Context) ([]byte, error) { return nil, nil }

func (k *small) Save(context.Context, []byte) error {
	k.asked++
	return &StopError{Problem: "it does not fit", Fix: "have less", Err: schema.ErrTooLarge}
}

func (*small) Cursors(context.Context) ([]event.Position, error) { return nil, nil }

// I6, I9: a history that cannot be saved stops the source only if the binlog lacks column names.
func TestHistoryTooLarge(t *testing.T) {
	for _, full := range []bool{false, true} {
		k := &small{}
		r := &reader{c: newUnit(t), history: schema.NewHistory(k), full: full, put: func(context.Context, []*event.Event) error { return nil }}
		position := event.Position{File: "binlog.000001", Offset: 4, ServerUUID: "s"}
		none := schema.Opening{Begin: func() (map[tablename.Name]*ddl.Table, event.Position, error) { return nil, position, nil }}
		if _, err := r.history.Open(position, schema.ViewOptions{}, none); err != nil {
			t.Fatal(err)
		}
		for range 2 {
			r.batch = []*event.Event{{Kind: event.End, Txn: &event.Txn{}}}
			err := r.flush(t.Context())
			var stop *StopError
			if full && err != nil || !full && (!errors.As(err, &stop) || stop.Destination != "shop" || stop.Fix == "") {
				t.Errorf("full metadata %v: %v", full, err)
			}
			r.history.Forget(tablename.Name{Schema: "shop", Table: "t"}) // there is something to be saved again
		}
		if full && k.asked != 2 { // the second attempt omits tables that are not captured
			t.Errorf("it is tried %d times", k.asked)
		}
	}
}

// I5: a history that records skipped rows is always required.
func TestHistoryTooLargeWithPassedRows(t *testing.T) {
	r := &reader{c: newUnit(t), history: schema.NewHistory(&small{}), full: true, put: func(context.Context, []*event.Event) error {
		t.Error("rows are emitted")
		return nil
	}}
	if _, err := r.history.Adopt([]byte(`{"format":1,"tables":[],"passed_over":[{"schema":"shop","table":"t","definition":"d","from":{"file":"binlog.000001","offset":4,"gtids":"","server_uuid":"s"}}]}`)); err != nil {
		t.Fatal(err)
	}
	r.batch = []*event.Event{{Kind: event.End, Txn: &event.Txn{}}}
	var stop *StopError
	if err := r.flush(t.Context()); !errors.As(err, &stop) {
		t.Error(err)
	}
}

// noRoom is a schema.Store that is out of space.
type noRoom struct{ small }

func (*noRoom) Save(context.Context, []byte) error { return errors.New("no space left on device") }

// A failed history save is logged once, and not as a source error. A concurrent source error is logged too.
func TestHistoryNotSaved(t *testing.T) {
	r := &reader{c: newUnit(t), history: schema.NewHistory(&noRoom{}), put: func(context.Context, []*event.Event) error {
		t.Error("rows are emitted before their definition is saved") // I6
		return nil
	}}
	position := event.Position{File: "binlog.000001", Offset: 4, ServerUUID: "s"}
	none := schema.Opening{Begin: func() (map[tablename.Name]*ddl.Table, event.Position, error) { return nil, position, nil }}
	if _, err := r.history.Open(position, schema.ViewOptions{}, none); err != nil {
		t.Fatal(err)
	}
	r.batch = []*event.Event{{Kind: event.End, Txn: &event.Txn{}}}
	for name, fault := range map[string]error{"while reading": r.flush(t.Context()), "at the end": errors.New("the source closed the connection")} {
		err := r.classify(r.finish(t.Context(), fault))
		if n := strings.Count(fmt.Sprint(err), "no space left"); n != 1 || !strings.Contains(interruption(err), "state") || strings.Contains(interruption(err), "source") {
			t.Errorf("%s: %v (%s)", name, err, interruption(err))
		}
		if !errors.Is(err, fault) {
			t.Errorf("%s: %v lacks %v", name, err, fault)
		}
	}
	if got := interruption(errors.New("broken pipe")); got != "source connection lost; reconnecting" {
		t.Error(got)
	}
}
