package event

import "testing"

func endOf(server string, origin uint32, commit int64) *Event {
	txn := &Txn{ServerUUID: server, ServerID: origin, Time: commit, File: "binlog.1", Start: 4, Evidence: Evidence{Created: 7, Began: 1, OriginalTime: true}}
	return &Event{Kind: End, File: "binlog.1", Next: 100, Txn: txn}
}

func TestFingerprintCoversWhatWasRead(t *testing.T) {
	var p Position
	for _, o := range []Origin{{1, 10}, {1, 20}, {2, 30}, {1, 40}, {3, 50}, {2, 60}} {
		p.Advance(endOf("a", o.ServerID, o.Commit))
	}
	for o, want := range map[Origin]bool{{1, 40}: true, {1, 41}: false, {2, 60}: true, {2, 61}: false, {3, 50}: true, {3, 55}: false, {4, 10}: true, {4, 11}: false} {
		if got := p.Fingerprint.Covers(o); got != want {
			t.Errorf("%v: covered %t, want %t", o, got, want)
		}
	}
}

func TestEmptyTransactionKeepsTheStamp(t *testing.T) {
	var p Position
	p.Advance(endOf("a", 1, 10))
	want := p.Fingerprint.Last
	empty := endOf("a", 1, 20)
	empty.Txn.Evidence = Evidence{Created: 8}
	if p.Advance(empty); p.Fingerprint.Last != want || p.Fingerprint.Created != 8 {
		t.Errorf("on the same server: %+v", p.Fingerprint)
	}
	empty.Txn.ServerUUID, want.File, want.Start = "b", "", 0
	if p.Advance(empty); p.Fingerprint.Last != want {
		t.Errorf("on another server: %+v", p.Fingerprint)
	}
}
