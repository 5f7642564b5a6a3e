package condition

import (
	"os"
	"slices"
	"strings"
	"testing"
)

func TestManualListsAllowedFunctions(t *testing.T) {
	page, err := os.ReadFile("../../../../docs/guide/snapshots.md")
	if err != nil {
		t.Fatal(err)
	}
	_, table, _ := strings.Cut(string(page), "| Kind | Functions |\n|---|---|\n")
	table, _, _ = strings.Cut(table, "\n\n")
	var listed []string
	for row := range strings.Lines(table) {
		_, names, _ := strings.Cut(strings.Trim(row, "| \n"), " | ")
		listed = append(listed, strings.Split(names, ", ")...)
	}
	allowed := slices.Concat(functions, clocks)
	for _, name := range allowed {
		if !slices.Contains(listed, name) {
			t.Errorf("docs/guide/snapshots.md does not list the function %s", name)
		}
	}
	for _, name := range listed {
		if !slices.Contains(allowed, name) {
			t.Errorf("docs/guide/snapshots.md lists the function %s, which is not allowed", name)
		}
	}
}
