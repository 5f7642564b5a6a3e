//go:build integration

package compat

import (
	"os"
	"strings"
	"testing"
)

// manualExample returns the first code block of a language after a heading of
// the recipes of release 0.5. replacements are pairs of texts, which must occur.
func manualExample(t *testing.T, heading, language string, replacements ...string) string {
	t.Helper()
	page, err := os.ReadFile("../consumers/testdata/advice-0.5.md")
	if err != nil {
		t.Fatal(err)
	}
	_, section, _ := strings.Cut(string(page), "\n## "+heading+"\n")
	_, rest, _ := strings.Cut(section, "```"+language+"\n")
	code, _, found := strings.Cut(rest, "```")
	if !found {
		t.Fatalf("the section %q has no %s example", heading, language)
	}
	for i := 0; i < len(replacements); i += 2 {
		if !strings.Contains(code, replacements[i]) {
			t.Fatalf("the %s example of %q lacks %q", language, heading, replacements[i])
		}
	}
	return strings.NewReplacer(replacements...).Replace(code)
}
