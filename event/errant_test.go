package event_test

import (
	"testing"
	"uuid"

	"github.com/binlogmq/binlogmq/event"
)

var primary, replica = [16]byte{1}, [16]byte{2}

func readOnReplica(at *event.Position, sid [16]byte, seq uint64, harmless bool) {
	txn := &event.Txn{GTID: event.GTID{SID: sid, Seq: seq}, ServerUUID: uuid.UUID(replica).String(), File: "binlog.000001"}
	txn.Evidence = event.Evidence{Began: 1, Harmless: harmless}
	at.Advance(&event.Event{Txn: txn})
}

// I9: only the range after a server's last other transaction is kept, and copies do not change.
func TestHarmlessTransactionsDoNotFragment(t *testing.T) {
	var at event.Position
	for seq := range uint64(1000) {
		readOnReplica(&at, replica, seq+1, seq%10 != 0)
	}
	earlier := at.Fingerprint
	readOnReplica(&at, replica, 1001, true)
	own := uuid.UUID(replica).String()
	if got := at.Fingerprint.Errant.Forgiven().String(); got != own+":992-1001" {
		t.Errorf("forgiven: %s", got)
	}
	if got := earlier.Errant.Forgiven().String(); got != own+":992-1000" {
		t.Errorf("the copy has %s", got)
	}
}

// I3, I15
func TestForgive(t *testing.T) {
	var at event.Position
	readOnReplica(&at, primary, 1, false)
	shared := at.GTIDs.Clone()
	readOnReplica(&at, replica, 1, true)
	readOnReplica(&at, replica, 2, true)
	all := at.GTIDs.Clone()

	at.Forgive(shared)
	if !at.GTIDs.Equal(shared) || at.Fingerprint.Last.GTID.SID != primary {
		t.Fatalf("after a move, the position is %s, and the stamp that of %s", at.GTIDs, at.Fingerprint.Last.GTID)
	}
	back := at
	back.Forgive(all)
	if !back.GTIDs.Equal(all) || !back.Fingerprint.Errant.Forgiven().Equal(all.Subtract(shared)) {
		t.Errorf("after a return, the position is %s with %+v", back.GTIDs, back.Fingerprint.Errant)
	}

	readOnReplica(&at, replica, 1, false) // the new server has used the GTID for a row
	at.Forgive(shared)
	if !at.GTIDs.Contains(event.GTID{SID: replica, Seq: 1}) {
		t.Errorf("a published transaction was forgiven: %s", at.GTIDs)
	}
}
