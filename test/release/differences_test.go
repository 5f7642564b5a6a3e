//go:build integration

package release

import (
	"cmp"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"gopkg.in/yaml.v3"
)

const differencesFile = "testdata/differences.yaml"

// listedDifference is an entry of differencesFile, which describes the fields.
type listedDifference struct {
	From, At []string
	Was, Now string
	Accepted string
}

// loadDifferences returns the entries by part.
func loadDifferences(t *testing.T, parts []part) (listed map[string][]listedDifference) {
	f, err := os.Open(differencesFile)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	decoder := yaml.NewDecoder(f)
	decoder.KnownFields(true)
	if err := decoder.Decode(&listed); err != nil {
		t.Fatalf("%s: %v", differencesFile, err)
	}
	for name, entries := range listed {
		i := slices.IndexFunc(parts, func(p part) bool { return p.name == name })
		if i < 0 {
			t.Fatalf("%s: the scenario has no part %q", differencesFile, name)
		}
		for n, entry := range entries {
			if len(entry.From) == 0 || len(entry.At) == 0 || entry.Accepted == "" {
				t.Fatalf("%s: entry %d of %s needs from, at and accepted", differencesFile, n+1, name)
			}
			for _, commit := range entry.From {
				if !slices.Contains(releasesSince(t, parts[i].since), commit) {
					t.Fatalf("%s: entry %d of %s: no release %s runs that part", differencesFile, n+1, name, commit)
				}
			}
		}
	}
	return listed
}

// requireListed requires the differences from a release to be exactly the listed ones.
func requireListed(t *testing.T, commit string, found []difference, listed []listedDifference) {
	for _, entry := range listed {
		if !slices.Contains(entry.From, commit) {
			continue
		}
		for _, at := range entry.At {
			before := len(found)
			found = slices.DeleteFunc(found, func(d difference) bool {
				return matches(at, d.at) && matches(cmp.Or(entry.Was, "*"), d.was) && matches(cmp.Or(entry.Now, "*"), d.now)
			})
			if len(found) == before {
				t.Errorf("the listed difference from %s at %q no longer occurs; remove it from %s", commit, at, differencesFile)
			}
		}
	}
	for _, d := range found {
		t.Errorf("from %s at: %s\nwas: %s\nnow: %s", commit, d.at, d.was, d.now)
	}
	if len(found) > 0 {
		t.Logf("restore the behavior of %s, or give the reason in %s", commit, differencesFile)
	}
}

// matches reports whether text matches a pattern in which * stands for any text.
func matches(pattern, text string) bool {
	return regexp.MustCompile("(?s)^" + strings.ReplaceAll(regexp.QuoteMeta(pattern), `\*`, ".*") + "$").MatchString(text)
}
