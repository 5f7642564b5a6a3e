package meta

import (
	"bytes"
	"encoding/json"
	"fmt"
	"reflect"
	"testing"
	"time"

	"github.com/binlogmq/binlogmq/event"
)

func mustEncode(t testing.TB) []byte {
	t.Helper()
	r := &Record{
		Cursor: event.Cursor{Position: event.Position{File: "binlog.000041", Offset: 41}, Ordinal: 41, Progress: 2, State: []byte{0, 1, 0xff}},
		Filter: "shop.*", BatchFloor: 7, SavedAt: time.Unix(1_700_000_000, 0),
		Skips: []Skip{{GTID: "0-1-2", Ordinals: 3}},
	}
	b, err := EncodeRecord(Identity{Destination: "shop", Client: "sink-orders"}, r)
	if err != nil {
		t.Fatal(err)
	}
	return b
}

func FuzzParse(f *testing.F) {
	good := mustEncode(f)
	f.Add(good)
	f.Add([]byte(`{"binlogmq_cursor":1,"checksum":"crc32c:00000000","record":{}}`))
	f.Add(good[:100])
	f.Fuzz(func(t *testing.T, data []byte) {
		id, r, err := DecodeRecord(data)
		if err != nil {
			return
		}
		again, err := EncodeRecord(id, r)
		if err != nil {
			t.Fatalf("parsed but not written: %v", err)
		}
		id2, r2, err := DecodeRecord(again)
		if err != nil || id2 != id || r2.Cursor.Position.GTIDs.String() != r.Cursor.Position.GTIDs.String() || !bytes.Equal(r2.Cursor.State, r.Cursor.State) ||
			r2.Cursor.Last() != r.Cursor.Last() || r2.BatchFloor != r.BatchFloor {
			t.Fatalf("%+v came back as %+v, %v", r, r2, err)
		}
	})
}

// The same with a valid checksum, which random bytes never have.
func FuzzRecord(f *testing.F) {
	f.Add([]byte(`{"destination":"shop","client":"1","filter":"","batch_floor":1,"saved_at":"2026-01-02T03:04:05Z","cursor":{"file":"b","offset":1,"gtids":"0-1-2","server_uuid":"","ordinal":1,"progress":0,"state":"AAE="}}`))
	f.Fuzz(func(t *testing.T, rec []byte) {
		var compact bytes.Buffer
		if json.Compact(&compact, rec) != nil {
			return
		}
		id, r, err := DecodeRecord([]byte(fmt.Sprintf(`{"binlogmq_cursor":1,"checksum":%q,"record":%s}`, checksum(compact.Bytes()), rec)))
		if err != nil {
			return
		}
		if _, err := EncodeRecord(id, r); err != nil {
			t.Fatalf("parsed but not written: %v", err)
		}
	})
}

func TestFingerprintRoundTrip(t *testing.T) {
	last := event.Stamp{ServerID: 1, Commit: 5, Began: 2, Sum: 3, File: "binlog.1", Start: 4}
	want := event.Fingerprint{File: "binlog.2", Offset: 126, Created: 7, Last: last, Since: 1, Others: [3]event.Origin{{ServerID: 2, Commit: 4}}}
	data, err := EncodeRecord(Identity{Destination: "shop", Client: "1"}, &Record{Cursor: event.Cursor{Position: event.Position{Fingerprint: want}}})
	if err != nil {
		t.Fatalf("%s, %v", data, err)
	}
	if _, got, err := DecodeRecord(data); err != nil || got.Cursor.Position.Fingerprint != want {
		t.Errorf("%+v, %v", got, err)
	}
}

// A set may be suspended before its first GTID, so an empty one differs from none.
func TestErrantTransactionsRoundTrip(t *testing.T) {
	set, _ := event.ParseGTIDSet("3e11fa47-71ca-11e1-9e33-c80aa9429562:1-5")
	want := &event.Errant{Harmless: set, Unread: set, Omitted: set, Since: 7, Before: event.Stamp{Began: 8}}
	at := event.Position{GTIDs: set, Fingerprint: event.Fingerprint{Errant: want}}
	data, err := EncodeRecord(Identity{Destination: "shop", Client: "1"}, &Record{Cursor: event.Cursor{Position: at}})
	if err != nil {
		t.Fatalf("%s, %v", data, err)
	}
	if _, got, err := DecodeRecord(data); err != nil || !reflect.DeepEqual(got.Cursor.Position.Fingerprint.Errant, want) {
		t.Errorf("%s became %+v, %v", data, got, err)
	}
}

func TestSuspendedGTIDsRoundTrip(t *testing.T) {
	for _, text := range []string{"", "3e11fa47-71ca-11e1-9e33-c80aa9429562:1-5"} {
		set, _ := event.ParseGTIDSet(text)
		at := event.Position{File: "binlog.2", Offset: 126, ByFile: true, Suspended: &set}
		data, err := EncodeRecord(Identity{Destination: "shop", Client: "1"}, &Record{Cursor: event.Cursor{Position: at}})
		if err != nil {
			t.Fatalf("%s, %v", data, err)
		}
		if _, got, err := DecodeRecord(data); err != nil || got.Cursor.Position.Suspended == nil || !got.Cursor.Position.Suspended.Equal(set) {
			t.Errorf("%q became %+v, %v", text, got, err)
		}
	}
}
