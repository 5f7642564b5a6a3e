package event

import "testing"

func TestFingerprintKeepsTheLastCapturedChange(t *testing.T) {
	var p Position
	for i, c := range []struct {
		rows     bool
		evidence Evidence
		want     int64
	}{
		{want: 1}, // nothing is known about earlier transactions
		{want: 1},
		{rows: true, want: 3},
		{want: 3},
		{evidence: Evidence{CapturedDDL: true}, want: 5},
		{rows: true, evidence: Evidence{Reordered: true}, want: 0},
		{want: 0},
	} {
		c.evidence.Began, c.evidence.OriginalTime = 1, true
		end := &Event{Kind: End, Txn: &Txn{ServerID: 7, Time: int64(i + 1), Evidence: c.evidence}}
		if c.rows {
			end.Index = 1
		}
		if p.Advance(end); p.Fingerprint.Captured != (Origin{7, c.want}) {
			t.Errorf("after transaction %d: %+v, want commit %d", i+1, p.Fingerprint.Captured, c.want)
		}
	}
}
