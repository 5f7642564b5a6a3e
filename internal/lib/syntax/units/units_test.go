package units

import (
	"testing"
	"time"
)

// In these tables, the zero value means that the input is rejected.

func TestParseSize(t *testing.T) {
	for text, want := range map[string]int64{
		"1": 1, "010": 10, "512B": 512, "1_000": 1000, "16MB": 16 << 20, "16m": 16 << 20, "16 MiB": 16 << 20, "2Gi": 2 << 30, "1.5GiB": 3 << 29,
		"": 0, "0": 0, "-1": 0, "1.000": 0, "1,5GiB": 0, "5 apples": 0, "9999999999TB": 0,
	} {
		if got, err := ParseSize(text); got != want || (err != nil) != (want == 0) {
			t.Errorf("%q: got %d, %v; want %d", text, got, err, want)
		}
	}
}

func TestParseDuration(t *testing.T) {
	for text, want := range map[string]time.Duration{
		"7d": 168 * time.Hour, "1d12h": 36 * time.Hour, "-1.5d": -36 * time.Hour, "1h 30min": 90 * time.Minute, "10 Seconds": 10 * time.Second,
		"": 0, "30": 0, "1M": 0, "1y": 0, "1d2": 0, "999999w": 0,
	} {
		if got, err := ParseDuration(text); got != want || (err != nil) != (want == 0) {
			t.Errorf("%q: got %v, %v; want %v", text, got, err, want)
		}
	}
}

func TestParseTime(t *testing.T) {
	noon := time.Date(2026, 1, 31, 12, 0, 0, 0, time.UTC)
	for text, want := range map[string]time.Time{
		"2026-01-31T12:00:00Z": noon, "2026-01-31 13:00:00+01:00": noon, "2026-01-31 08:30 -0330": noon, "2026-01-31 12:00:00.000 utc": noon,
		"2026-01-31": {}, "2026-01-31 12:00:00": {}, "2026-01-31 12:00 CST": {}, "2026-02-31 12:00Z": {},
	} {
		if got, err := ParseTime(text); !got.Equal(want) || (err != nil) != want.IsZero() {
			t.Errorf("%q: got %v, %v; want %v", text, got, err, want)
		}
	}
}

func FuzzParse(f *testing.F) {
	for _, seed := range []string{"1.5GiB", "1d 2h", "2026-01-31 12:00 +01"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		if size, err := ParseSize(text); err == nil && size <= 0 {
			t.Errorf("size %d", size)
		}
		got, _ := ParseDuration(text)
		if want, err := time.ParseDuration(text); err == nil && got != want {
			t.Errorf("duration %v, want %v", got, want)
		}
		_, _ = ParseTime(text)
	})
}
