package drift

import (
	"encoding/json"
	"testing"
	"time"
)

// Release 1.0 was killed during two default repairs, and had given up a third.
const duringDefaultRepairs = `{"version":1,"records":[
	{"sink":"k","schema":"db","table":"orders","cause":"cascade","since":"2025-01-01T00:00:00Z","by_default":true,"by_keys":true},
	{"sink":"k","schema":"db","table":"items","cause":"truncate","since":"2025-01-01T00:00:00Z","by_default":true},
	{"sink":"k","schema":"db","table":"notes","cause":"cascade","detail":"not fully repaired","since":"2025-01-01T00:00:00Z"}]}`

func TestRecordsOfDefaultRepairsFollowTheAnswer(t *testing.T) {
	for answer, settings := range map[string]Settings{
		"mirror: true":            mirror,
		"auto_repair: {every: 0}": {AutoRepair: true, HasTopics: true, Delay: time.Second},
		"mirror: false":           {HasTopics: true},
	} {
		var saved Document
		if err := json.Unmarshal([]byte(duringDefaultRepairs), &saved); err != nil {
			t.Fatal(err)
		}
		f := newFixture(t)
		var err error
		if f.Ledger, err = Decode(&saved, f.now()); err != nil {
			t.Fatal(err)
		}
		// No scan has counted the rows without a message, so the parent keys do not clear the cascade.
		f.apply(KeysRepaired{Table: orders, UpTo: f.now()})
		for range 2 {
			records := f.Records("k")
			if len(records) != 3 {
				t.Fatalf("%s: the records are %+v", answer, records)
			}
			for _, r := range records {
				scans := Decide(f.Of(r.SinkTable, r.Table), settings).Work == Scan
				shown := Describer{Settings: settings}.Record(f.Ledger, &r)
				if scans != settings.AutoRepair || shown.Automatic != settings.AutoRepair || shown.Fix == "" {
					t.Errorf("%s: a scan is due: %t, and status shows %+v", answer, scans, shown)
				}
			}
			if waits := f.HasWorkBefore("k", settings, f.now()); waits != settings.AutoRepair {
				t.Errorf("%s: run --once waits: %t", answer, waits)
			}
			f.restart()
		}
	}
}
