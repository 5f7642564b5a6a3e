package cli

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

func TestVersionOfAModule(t *testing.T) {
	for module, want := range map[string]string{
		"":                                   release,
		"(devel)":                            release,
		"v0.0.0-20260102030405-0123456789ab": release + "+1767323045.g01234567",
		"v0.0.0-20260102030405-0123456789ab+dirty":  release + "+1767323045.g01234567.dirty",
		"v0.4.1-0.20260102030405-0123456789ab":      release + "+1767323045.g01234567",
		"v0.5.0-rc.1.0.20260102030405-0123456789ab": release + "+1767323045.g01234567",
		"v0.5.1":       "0.5.1",
		"v0.5.1-rc.1":  "0.5.1-rc.1",
		"v0.5.1+dirty": "0.5.1+dirty",
	} {
		if got := versionOf(module); got != want {
			t.Errorf("%q: got %s, want %s", module, got, want)
		}
	}
}

func TestFilesNameTheRelease(t *testing.T) {
	series := release[:strings.LastIndexByte(release, '.')]
	for _, c := range []struct{ file, pattern, want string }{
		{"deploy/helm/binlogmq/Chart.yaml", `(?m)^version: (.*)`, release},
		{"deploy/helm/binlogmq/Chart.yaml", `(?m)^appVersion: (.*)`, release},
		{".goreleaser.yaml", `"DIST_VERSION" "(.*)"`, release},
		{"CHANGELOG.md", `(?m)^## (\d+\.\d+)`, series},
		{"docs/guide/upgrading.md", `\b(\d+\.\d+)\b`, series},
	} {
		text, err := os.ReadFile(filepath.Join("../..", c.file))
		if m := regexp.MustCompile(c.pattern).FindSubmatch(text); m == nil || string(m[1]) != c.want {
			t.Errorf("%s: %s first matches %q (%v), want %s", c.file, c.pattern, m, err, c.want)
		}
	}
}

// A small program with the real Makefile shows that make and the go command name each state of a checkout alike.
func TestMakeAndGoAgreeOnTheVersion(t *testing.T) {
	dir, binary := t.TempDir(), filepath.Join(t.TempDir(), "program")
	run := func(args ...string) string {
		t.Helper()
		cmd := exec.CommandContext(t.Context(), args[0], args[1:]...)
		cmd.Dir = dir
		cmd.Env = append(cmd.Environ(), "MAKEFLAGS=", "GIT_CONFIG_GLOBAL="+os.DevNull, "GIT_COMMITTER_DATE=2026-01-02T05:04:05+02:00")
		out, err := cmd.CombinedOutput()
		if err != nil {
			t.Fatalf("%v: %v\n%s", args, err, out)
		}
		return strings.TrimSpace(string(out))
	}
	write := func(name, text string) {
		path := filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	for _, name := range []string{"Makefile", "test/suites.mk", "app/cli/version.go"} {
		text, err := os.ReadFile(filepath.Join("../..", name))
		if err != nil {
			t.Fatal(err)
		}
		write(name, string(text))
	}
	write("go.mod", "module example.com/program\n")
	write("main.go", `package main; import "runtime/debug"; func main() { b, _ := debug.ReadBuildInfo(); print(b.Main.Version) }`)
	expect := func(want, wantPackage string) {
		t.Helper()
		run("go", "build", "-buildvcs=auto", "-o", binary)
		recipes := run("make", "--dry-run", "build", "dist")
		if got := versionOf(run(binary)); got != want || !strings.Contains(recipes, "main.version="+want+"'") || !strings.Contains(recipes, "DIST_VERSION="+wantPackage+" ") {
			t.Errorf("want %s and package %s, but go build gives %s, and make runs:\n%s", want, wantPackage, got, recipes)
		}
	}
	expect(release, release)

	run("git", "init")
	run("git", "add", ".")
	run("git", "-c", "user.name=test", "-c", "user.email=test@example.com", "commit", "-m", "first")
	untagged := release + "+1767323045.g" + run("git", "rev-parse", "HEAD")[:8]
	expect(untagged, untagged)
	write("edited", "")
	expect(untagged+".dirty", untagged+".dirty")
	run("git", "tag", "v0.7.1")
	expect("0.7.1+dirty", untagged+".dirty")
	run("git", "clean", "--force")
	expect("0.7.1", untagged)
}
