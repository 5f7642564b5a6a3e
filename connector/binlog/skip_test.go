package binlog

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"

	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
)

const skipTestLimit = 300 << 10

// addEvents appends the events that steps name. Other steps are statements.
func (b *builder) addEvents(steps ...string) {
	for _, step := range steps {
		switch step {
		case "gtid":
			b.add(TypeGTID, 0, gtidBody(event.GTID{SID: uuidA, Seq: b.pos}))
		case "anonymous":
			b.add(TypeAnonymousGTID, 0, gtidBody(event.GTID{}))
		case "maria":
			b.add(TypeMariaGTID, 0, mariaGTIDBody(0, b.pos, 0))
		case "item", "strange":
			b.add(TypeTableMap, 0, tableMapBody(1, "shop", step))
		case "row":
			b.add(TypeWriteRows, 0, rowsBody(TypeWriteRows, 1, 1))
		case "cut row":
			body := rowsBody(TypeWriteRows, 1, 1)
			b.add(TypeWriteRows, 0, body[:len(body)-2])
		case "large rows":
			b.add(TypeWriteRows, 0, rowsBody(TypeWriteRows, 1, skipTestLimit/4))
		case "rows of several packets":
			b.add(TypeWriteRows, 0, append(rowsBody(TypeWriteRows, 1, 1), make([]byte, maxPacket)...))
		case "xid":
			b.add(TypeXID, 0, xidBody(1))
		case "incident":
			b.add(TypeIncident, 0, []byte{1, 0, 0})
		case "unknown":
			b.add(99, 0, nil)
		default:
			if inner, ok := strings.CutPrefix(step, "payload:"); ok {
				b.add(TypePayload, 0, payloadBody(strings.Split(inner, ",")))
			} else {
				b.add(TypeQuery, 0, queryBody("shop", step))
			}
		}
	}
}

// payloadBody returns an uncompressed payload. Each event must fit one packet.
func payloadBody(steps []string) []byte {
	body := []byte{2, 3, 0xfc, 0xff, 0, 0}
	for _, step := range steps {
		inner := &builder{noLogPos: true}
		inner.addEvents(step)
		body = append(body, inner.out[5:]...)
	}
	return body
}

// feedStream feeds a stream to a new Machine, and returns the events and the error.
func feedStream(stream []byte, opt Options) (events []*event.Event, err error) {
	opt.ServerUUID, opt.Tables, opt.Match = "u", oneColumn{}, func(string, string) bool { return !opt.Scan }
	opt.Emit = func(e *event.Event) error {
		events = append(events, e)
		return nil
	}
	m, s := NewMachine(opt), NewStream(bytes.NewReader(stream))
	defer m.Close()
	s.Limit(skipTestLimit)
	for err == nil {
		var r Raw
		if err = m.Next(s, &r); err == nil {
			err = m.Feed(&r)
		}
	}
	return events, err
}

// asStop wraps errors as the connector does once they prove permanent.
func asStop(err error) *StopError {
	if stop, ok := errors.AsType[*StopError](err); ok {
		return stop
	}
	return &StopError{Err: err}
}

func TestSkipFailingTransaction(t *testing.T) {
	const update = "UPDATE item SET a=1"
	for name, c := range map[string]struct {
		steps  []string
		byFile bool
	}{
		"GTID":                  {steps: []string{"gtid", "BEGIN", update, "xid"}},
		"hidden GTID":           {steps: []string{"gtid", "BEGIN", update, "xid"}, byFile: true},
		"anonymous":             {steps: []string{"anonymous", "BEGIN", "item", "row", update, "COMMIT"}, byFile: true},
		"MySQL 5.6":             {steps: []string{"BEGIN", update, "xid"}, byFile: true},
		"single statement":      {steps: []string{"CREATE TABLE copy SELECT * FROM item"}, byFile: true},
		"MariaDB":               {steps: []string{"maria", update, "xid"}},
		"MariaDB by file":       {steps: []string{"maria", update, "xid"}, byFile: true},
		"undecodable table":     {steps: []string{"anonymous", "BEGIN", "strange", "row", "xid"}},
		"rollback":              {steps: []string{"anonymous", "BEGIN", "item", "row", "ROLLBACK"}},
		"payload":               {steps: []string{"anonymous", "payload:BEGIN,strange,row,xid"}},
		"malformed row":         {steps: []string{"anonymous", "BEGIN", "item", "cut row", "xid"}},
		"incident":              {steps: []string{"gtid", "incident"}},
		"incident without GTID": {steps: []string{"incident"}},
		"unknown event":         {steps: []string{"anonymous", "BEGIN", "unknown", "xid"}},
		"oversized rows":        {steps: []string{"anonymous", "BEGIN", "item", "large rows", "rows of several packets", "xid"}},
		"oversized payload":     {steps: []string{"anonymous", "payload:BEGIN,item,large rows,xid"}},
		"oversized statement":   {steps: []string{"BEGIN", update + strings.Repeat("+1", skipTestLimit), "xid"}},
	} {
		t.Run(name, func(t *testing.T) {
			b := newBuilder()
			b.format("binlog.000001")
			healthy := []string{"anonymous", "BEGIN", "item", "row", "xid"}
			b.addEvents(healthy...)
			start := b.pos
			b.addEvents(c.steps...)
			end := b.pos
			b.addEvents(healthy...)

			_, err := feedStream(b.out, Options{HideGTIDs: c.byFile})
			stop := asStop(err)
			id, ok := stop.Transaction()
			at := event.TxnID{ServerUUID: "u", File: "binlog.000001", Start: start}
			hasGTID := !c.byFile && (c.steps[0] == "gtid" || c.steps[0] == "maria")
			if !ok || !id.Same(at) || id.GTID.IsZero() == hasGTID {
				t.Fatalf("transaction %v, %t, want %v; error: %v", id, ok, at, err)
			}
			if location := fmt.Sprintf("at binlog.000001:%d", start); stop.Problem != "" && !strings.Contains(err.Error(), location) {
				t.Errorf("%q lacks %s", err, location)
			}

			skips := map[event.TxnID]int64{at: 3}
			events, err := feedStream(b.out, Options{HideGTIDs: c.byFile, SkipAt: func(id event.TxnID) int64 { return skips[id] }})
			if err != io.EOF || len(events) < 9 {
				t.Fatalf("%d events, error %v", len(events), err)
			}
			events = events[len(events)-9:] // without the empty transaction of a new file
			var got []string
			for _, e := range events {
				got = append(got, fmt.Sprint(e.Txn.ID().Same(id), e.Rows, e.Table != nil))
			}
			want := []string{"false 0 false", "false 1 true", "false 0 false"}
			want = slices.Concat(want, []string{"true 0 false", "true 2 false", "true 0 false"}, want)
			if !slices.Equal(got, want) || events[5].Ordinal != events[2].Ordinal+3 || events[5].Next != end {
				t.Errorf("events %q, the skip ends with %s", got, show(events[5]))
			}

			// The schema history and position lookups must get past it too.
			events, err = feedStream(b.out, Options{Scan: true})
			if err != io.EOF || events[len(events)-1].Next != b.pos {
				t.Errorf("scan: %v", err)
			}
		})
	}
}

func TestStopsThatSkippingCannotCure(t *testing.T) {
	for name, c := range map[string]struct {
		steps []string
		code  errcode.Code
	}{
		"XA rows":              {[]string{"gtid", "XA START 'a'", "strange", "row"}, ""},
		"XA commit":            {[]string{"gtid", "XA COMMIT 'a'"}, errcode.BinlogXAPurged},
		"unknown payload type": {[]string{"gtid", "unknown"}, errcode.BinlogUnknownEvent},
		"oversized DDL":        {[]string{"gtid", "ALTER TABLE item COMMENT '" + strings.Repeat("x", skipTestLimit) + "'"}, ""},
	} {
		t.Run(name, func(t *testing.T) {
			b := newBuilder()
			b.format("binlog.000001")
			b.addEvents(c.steps...)
			_, err := feedStream(b.out, Options{})
			stop := asStop(err)
			if _, ok := stop.Transaction(); ok || err == io.EOF || stop.Code != c.code {
				t.Errorf("skippable %t: %v", ok, err)
			}
		})
	}
}

// A stream that resumes by GTID repeats an incident without one.
func TestSkippedIncidentTakesOrdinalsOnce(t *testing.T) {
	b := newBuilder()
	b.format("binlog.000001")
	b.addEvents("incident")
	events, err := feedStream(b.out, Options{
		Position: event.Position{ServerUUID: "u", File: "binlog.000001", Offset: b.pos},
		SkipAt:   func(event.TxnID) int64 { return 1 },
	})
	if err != io.EOF || len(events) > 0 {
		t.Errorf("%d events, error %v", len(events), err)
	}
}
