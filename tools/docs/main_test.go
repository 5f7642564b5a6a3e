package main

import (
	"os"
	"testing"
)

func TestGeneratedFilesAreCurrent(t *testing.T) {
	t.Chdir("../..")
	files, err := generate()
	if err != nil {
		t.Fatal(err)
	}
	for name, want := range files {
		if got, err := os.ReadFile(name); err != nil {
			t.Error(err)
		} else if string(got) != want {
			t.Errorf("%s is stale; run: make docs", name)
		}
	}
}

func TestProse(t *testing.T) {
	for text, want := range map[string]string{
		"Pass --dry-run, or set meta.save_interval.":   "Pass `--dry-run`, or set `meta.save_interval`.",
		"Use mysql://u@h/db. Add ?ssl-mode=REQUIRED":   "Use `mysql://u@h/db`. Add `?ssl-mode=REQUIRED`",
		"Keep `on_failure: wait` as it is":             "Keep `on_failure: wait` as it is",
		`Run "sink reset --yes" on 8.0. See log.level`: "Run `sink reset --yes` on 8.0. See `log.level`",
		"Choices:\n  adopt  needs --tables":            "Choices:\n\n```text\nadopt  needs --tables\n```",
	} {
		if got := prose(text); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
