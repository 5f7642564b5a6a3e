package transform

import (
	"slices"
	"testing"
)

func TestSavedSettingsProveNoExclusionForAnyDatabase(t *testing.T) {
	tables := []string{"shop.*", "!shop.cards", "!*.card"}
	protections, err := Protections(Rules{}, tables, tables, nil)
	if err != nil || len(protections) != 2 {
		t.Fatal(protections, err)
	}
	proven := ProtectionIDs(Rules{}, tables)
	for _, p := range protections {
		if got, want := slices.Contains(proven, p.ID), p.Pattern == "shop.cards"; got != want {
			t.Errorf("%s counts as matched: %t", p.Pattern, got)
		}
	}
}
