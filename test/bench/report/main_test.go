package main

import (
	"os"
	"slices"
	"strings"
	"testing"
)

func TestFillReplacesOnlyTheTable(t *testing.T) {
	f := parseFigures(`=== RUN TestPeers
figure backlog_binlogmq_cpu 9 cpu-s/1M-rows
figure backlog_binlogmq_cpu 2.04 cpu-s/1M-rows
figure backlog_binlogmq_rows 4.934e+05 rows/s
figure backlog_maxwell_cpu 20.6 cpu-s/1M-rows
`)
	page, err := fill("Before\n\n<!-- figures: backlog -->\n| old |\n\nAfter\n", f)
	if err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{"Before\n\n<!-- figures: backlog -->\n| Broker", "| binlogmq | 2.0 |", "| 493,000 |", "| Maxwell | 21 | 10 |", "|\n\nAfter\n"} {
		if !strings.Contains(page, want) {
			t.Errorf("the page lacks %q:\n%s", want, page)
		}
	}
	if strings.Contains(page, "old") {
		t.Errorf("the old table remains:\n%s", page)
	}
	if !slices.Contains(f.missing, "backlog_debezium_cpu") || slices.Contains(f.missing, "backlog_maxwell_cpu") {
		t.Errorf("missing: %v", f.missing)
	}
}

func TestEachTableOfThePageHasATemplate(t *testing.T) {
	page, err := os.ReadFile("../../../docs/internals/benchmarks.md")
	if err != nil {
		t.Fatal(err)
	}
	if _, err := fill(string(page), parseFigures("")); err != nil {
		t.Error(err)
	}
	if used, defined := len(block.FindAll(page, -1)), strings.Count(tables, "{{define "); used != defined {
		t.Errorf("the page uses %d of %d templates", used, defined)
	}
}
