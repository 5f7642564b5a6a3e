package main

import (
	"os"
	"path"
	"slices"
	"strings"
	"testing"

	"gopkg.in/yaml.v3"
)

// TestShippedManualIsComplete requires archives and packages to hold every file that
// the users' pages link to. The internals may assume a checkout.
func TestShippedManualIsComplete(t *testing.T) {
	t.Chdir("../..")
	files := readTree(t, os.DirFS("."))
	for artifact, contents := range shippedPaths(t) {
		for name, doc := range files {
			if !within(name, "README.md", "docs") || within(name, "docs/internals") {
				continue
			}
			for _, l := range doc.links {
				if !within(l.file, contents...) {
					t.Errorf("%s links to %s; add that to %s in .goreleaser.yaml", name, l.file, artifact)
				}
			}
		}
	}
}

// shippedPaths returns the files and directories that keep their place relative to the manual.
func shippedPaths(t *testing.T) map[string][]string {
	t.Helper()
	var release struct {
		Archives [1]struct{ Files []yaml.Node }
		Nfpms    [1]struct{ Contents []struct{ Src, Dst string } }
	}
	text, err := os.ReadFile(".goreleaser.yaml")
	if err != nil {
		t.Fatal(err)
	}
	if err := yaml.Unmarshal(text, &release); err != nil {
		t.Fatal(err)
	}
	var archived, packaged []string
	for _, file := range release.Archives[0].Files {
		if file.Kind == yaml.ScalarNode {
			archived = append(archived, file.Value)
		}
	}
	for _, file := range release.Nfpms[0].Contents {
		if file.Dst == path.Join("/usr/share/doc/binlogmq", file.Src) {
			packaged = append(packaged, file.Src)
		}
	}
	return map[string][]string{"archives": archived, "nfpms": packaged}
}

func within(name string, paths ...string) bool {
	return slices.ContainsFunc(paths, func(p string) bool { return strings.HasPrefix(name+"/", p+"/") })
}
