//go:build integration

package release

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// fixtureDirectory is set by make.sh of package fixtures. Ordinary runs save nothing.
var fixtureDirectory = os.Getenv("BINLOGMQ_SAVE_FIXTURES")

var (
	testPrefix   = regexp.MustCompile(`^Test(Upgrade(With|Of|After)?)?(An?([A-Z]))?`)
	wordStart    = regexp.MustCompile(`([a-z])([A-Z])|([A-Z])([A-Z][a-z])`)
	nameSplitter = regexp.MustCompile(`[^a-z0-9]+`)
)

// fixtureName turns TestUpgradeWithAMovedRow/COMMIT/killed into moved-row-killed.
func fixtureName(t *testing.T, r release) string {
	name := strings.Replace(t.Name(), r.commit, "", 1)
	name = wordStart.ReplaceAllString(testPrefix.ReplaceAllString(name, "$4"), "$1$3-$2$4")
	return strings.Trim(nameSplitter.ReplaceAllString(strings.ToLower(name), "-"), "-")
}

// saveFixture keeps the files of a stopped release, by their paths in the fixture.
func saveFixture(t *testing.T, r release, name string, files map[string]string) {
	if fixtureDirectory == "" {
		return
	}
	first := filepath.Join(fixtureDirectory, r.commit, name)
	dir := first
	for n := 2; exists(dir); n++ { // a test may have several workspaces
		dir = fmt.Sprint(first, "-", n)
	}
	if err := os.MkdirAll(filepath.Join(dir, "data"), 0o755); err != nil {
		t.Fatal(err)
	}
	for path, text := range files {
		if err := os.WriteFile(filepath.Join(dir, path), []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
}

func exists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}

// stateFiles returns the cursors and documents of a state directory, by their paths in a fixture.
func stateFiles(t *testing.T, dir string) map[string]string {
	paths, err := filepath.Glob(filepath.Join(dir, "*.json"))
	if err != nil || len(paths) == 0 {
		t.Fatalf("%s has no state: %v", dir, err)
	}
	files := map[string]string{}
	for _, path := range paths {
		text, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		files["data/"+filepath.Base(path)] = string(text)
	}
	return files
}

// saveFixture keeps what a release has left in the workspace. No other binary may have written there.
func (w *workspace) saveFixture(r release) {
	files := stateFiles(w.t, filepath.Join(w.dir, "data"))
	files["config.yaml"] = w.read("config.yaml")
	if export := w.read("export.json"); export != "" {
		files["export.json"] = export
	}
	saveFixture(w.t, r, fixtureName(w.t, r), files)
}

// requireWritten fails unless a release has stored each of these formats, and keeps its state as a fixture.
func (w *workspace) requireWritten(r release, patterns map[string]string) {
	w.t.Helper()
	w.requireFormats(patterns)
	w.saveFixture(r)
}
