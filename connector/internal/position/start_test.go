package position

import "testing"

func TestParseStart(t *testing.T) {
	for text, want := range map[string]startKind{
		"latest": startLatest, "earliest": startEarliest, "gtid:0-1-2": startGTIDs, "gtid:3e11fa47-71ca-11e1-9e33-c80aa9429562:1-5:blue:1": startGTIDs,
		"binlog.000001:4": startFile, "mysql-bin.000123:99999999999": startFile, "2026-01-31T12:00:00Z": startTime, "2026-01-31T12:00:00.5+02:00": startTime,
	} {
		if at, err := ParseStart(text); err != nil || at.kind != want {
			t.Errorf("%q: %+v, %v", text, at, err)
		}
	}
	for _, text := range []string{"", "now", "gtid:", "gtid:x", "gtid:0-1-2,3e11fa47-71ca-11e1-9e33-c80aa9429562:1", "binlog.000001", "binlog.000001:3", "binlog:4", ".:4", "binlog.x1:4", "2026-01-31", "binlog.000001:-4"} {
		if at, err := ParseStart(text); err == nil {
			t.Errorf("%q: %+v", text, at)
		}
	}
}

func FuzzParseStart(f *testing.F) {
	f.Add("binlog.000001:4")
	f.Fuzz(func(t *testing.T, s string) { _, _ = ParseStart(s) })
}
