package main

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"gopkg.in/yaml.v3"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func writeFiles(t *testing.T, root string, files map[string]string) {
	t.Helper()
	for name, text := range files {
		path := filepath.Join(root, name)
		must(t, os.MkdirAll(filepath.Dir(path), 0o755))
		must(t, os.WriteFile(path, []byte(text), 0o644))
	}
}

// enterProject changes to a project that requires three modules, and gives them these files.
// The program always links "always", links "mac" on one platform, and never links "tested".
func enterProject(t *testing.T, files map[string]string) {
	t.Helper()
	root := t.TempDir()
	goMod := "module example.com/app\ngo 1.26\n"
	for _, name := range []string{"always", "mac", "tested"} {
		goMod += "require example.com/" + name + " v1.2.3\nreplace example.com/" + name + " => ./" + name + "\n"
		writeFiles(t, root, map[string]string{name + "/go.mod": "module example.com/" + name + "\ngo 1.26\n"})
	}
	writeFiles(t, root, map[string]string{
		"go.mod":                            goMod,
		"cmd/binlogmq/main.go":              `package main; import _ "example.com/always/fork/used"; func main() {}`,
		"cmd/binlogmq/main_darwin_arm64.go": `package main; import _ "example.com/mac"`,
		"cmd/binlogmq/main_test.go":         `package main; import _ "example.com/tested"`,
		"always/fork/used/used.go":          "package used\nimport _ \"embed\"\n//go:embed data/words\nvar words string",
		"always/fork/used/data/words":       "words",
		"mac/mac.go":                        "package mac",
		"tested/tested.go":                  "package tested",
	})
	writeFiles(t, root, files)
	t.Chdir(root)
	t.Setenv("GOWORK", "off")
	t.Setenv("GOPROXY", "off")
}

func generate(t *testing.T) string {
	t.Helper()
	output := filepath.Join(t.TempDir(), "new", "licenses")
	must(t, run(output))
	text, err := os.ReadFile(output)
	must(t, err)
	return string(text)
}

func TestQuotesTheFilesThatCoverLinkedCode(t *testing.T) {
	quoted := []string{
		"always/LICENCE.md", "always/NOTICE.txt", "always/PATENTS", "always/vitess_license", "always/licenses/BSD.txt",
		"always/fork/LICENSE.libyaml", "always/fork/used/License", "always/fork/used/data/COPYRIGHT", "mac/COPYING",
	}
	omitted := []string{
		"LICENSE", "tested/LICENSE", "always/unused/LICENSE", "always/README", "always/check_license.sh", "always/license.go",
	}
	files := map[string]string{}
	for _, name := range slices.Concat(quoted, omitted) {
		files[name] = "<" + name + ">"
	}
	enterProject(t, files)
	text := generate(t)
	for name, content := range files {
		want := 0
		if slices.Contains(quoted, name) {
			want = 1
		}
		if got := strings.Count(text, content); got != want {
			t.Errorf("%s is quoted %d times, want %d", name, got, want)
		}
	}
	for _, want := range []string{"Module: example.com/mac v1.2.3 => ./mac\n", "File: fork/used/License\n"} {
		if !strings.Contains(text, want) {
			t.Errorf("the output lacks %q", want)
		}
	}
}

func TestFailsForEachModuleWithoutALicense(t *testing.T) {
	enterProject(t, map[string]string{
		"always/NOTICE":       "not a license",
		"always/fork/LICENSE": "only for this directory",
		"mac/LICENSE":         " \n",
	})
	err := run("output")
	for _, name := range []string{"always", "mac"} {
		want := "example.com/" + name + " v1.2.3 => ./" + name + " has no license file"
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
	if _, err := os.Stat("output"); err == nil {
		t.Error("the failed run wrote its output")
	}
}

func TestGoWithAMovedLicense(t *testing.T) {
	m := &module{name: "Go", root: t.TempDir(), isGo: true, dirs: map[string]bool{}}
	for _, file := range []string{"src/crypto/internal/boring/LICENSE", goLicenseCopy} {
		writeFiles(t, m.root, map[string]string{file: "text"})
		must(t, m.add(listedPackage{Dir: filepath.Join(m.root, filepath.Dir(file))}))
		_, err := m.notices()
		if licensed := err == nil; licensed != (file == goLicenseCopy) {
			t.Errorf("with %s: %v", file, err)
		}
	}
}

// A dependency without a license must fail here, long before a release.
func TestEveryLinkedModuleHasALicense(t *testing.T) {
	t.Chdir("../..")
	text := generate(t)
	for _, want := range []string{`Module: Go 1\.`, `The Go Authors`, `Module: github.com/apache/pulsar-client-go v`, `File: NOTICE`} {
		if !regexp.MustCompile(want).MatchString(text) {
			t.Errorf("the output lacks %q", want)
		}
	}
}

func TestPlatformsAreTheReleasedOnes(t *testing.T) {
	var release struct{ Builds [1]struct{ Targets []string } }
	text, err := os.ReadFile("../../.goreleaser.yaml")
	must(t, err)
	must(t, yaml.Unmarshal(text, &release))
	var released []platform
	for _, target := range release.Builds[0].Targets {
		parts := strings.Split(target, "_")
		released = append(released, platform{parts[0], parts[1]})
	}
	if !slices.Equal(platforms, released) {
		t.Errorf("platforms is %v, but .goreleaser.yaml builds %v", platforms, released)
	}
}
