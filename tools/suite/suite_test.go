package main

import (
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/binlogmq/binlogmq/test/testenv"
)

func TestMain(m *testing.M) {
	superviseIfAsked()
	m.Run()
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func TestEachPackageIsInOnePart(t *testing.T) {
	testenv.FullOnlyWithRace(t)
	t.Chdir("../..")
	var l lister
	all := slices.Sorted(slices.Values(l.list("./...")))
	must(t, l.err)
	for _, full := range []bool{false, true} {
		parts, err := plan(options{full: full, parts: "race plain scale", parallel: 2})
		must(t, err)
		var tested []string
		if !full {
			tested = l.listUntagged(computing...)
		}
		parallel := 0
		for _, p := range parts {
			tested = append(tested, p.packages...)
			parallel += p.parallel
			hasLifecycle := slices.ContainsFunc(p.packages, func(pkg string) bool { return path.Base(pkg) == "lifecycle" })
			if slices.Contains(p.flags, "-race") != hasLifecycle {
				t.Errorf("part %s has the flags %v for %v", p.name, p.flags, p.packages)
			}
		}
		slices.Sort(tested)
		if !slices.Equal(tested, all) || parallel != 4 {
			t.Errorf("full %t: %d at a time of\n%v\nwant 4 of\n%v", full, parallel, tested, all)
		}
	}
	if _, err := selectParts([]part{{name: "race"}}, []string{"race", "plian"}); err == nil {
		t.Error("a mistyped part is accepted")
	}
}

// sampleTest acts as the variable SAMPLE says, and prints it to show which run an event is from.
const sampleTest = `package sample
import ("fmt"; "os"; "strings"; "testing"; "time")
func asked(action string) bool { return strings.Contains(os.Getenv("SAMPLE"), "NAME-"+action) }
func TestFirst(t *testing.T) {
	fmt.Println("NAME in", os.Getenv("SAMPLE"))
	if asked("fails") { t.Fail() }
}
func TestSecond(t *testing.T) {
	if asked("hangs") { fmt.Println("hanging"); time.Sleep(time.Hour) }
}`

// enterSample changes to a committed module with the packages a, b and c.
func enterSample(t *testing.T) {
	t.Chdir(t.TempDir())
	t.Setenv("GIT_CONFIG_GLOBAL", os.DevNull)
	files := map[string]string{"go.mod": "module sample\n", ".gitignore": "/bin/\n"}
	files["test/testenv/race.suppressions"] = "" // the supervisor is this test binary, which may have the race detector
	for _, name := range []string{"a", "b", "c"} {
		files[name+"/sample_test.go"] = strings.ReplaceAll(sampleTest, "NAME", name)
	}
	for name, text := range files {
		must(t, os.MkdirAll(filepath.Dir(name), 0o755))
		must(t, os.WriteFile(name, []byte(text), 0o644))
	}
	commitAll(t)
}

func commitAll(t *testing.T) {
	const script = "git init && git add . && git -c user.name=test -c user.email=test@example.com commit -m test"
	if out, err := exec.Command("sh", "-c", script).CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
}

// interrupter collects the events, and interrupts the run once a test hangs.
type interrupter struct {
	strings.Builder
	interrupt func()
}

func (w *interrupter) Write(events []byte) (int, error) {
	if parseEvent(events).Action == "output" && strings.Contains(string(events), "hanging") {
		w.interrupt()
	}
	return w.Builder.Write(events)
}

func expectRun(t *testing.T, o options, sample string, passes bool, want ...string) {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	out := &interrupter{interrupt: cancel}
	o.timeout = 5 * time.Minute
	p := part{name: "sample", parallel: 1, packages: []string{"sample/a", "sample/b", "sample/c"}, env: []string{"SAMPLE=" + sample}}
	err := run(ctx, o, []part{p}, out)
	got := fmt.Sprint(out.String(), err)
	lacks := func(text string) bool { return !strings.Contains(got, text) }
	if (err == nil) != passes || slices.ContainsFunc(want, lacks) {
		t.Fatalf("want success %t and %q in:\n%s", passes, want, got)
	}
}

var (
	fresh   = options{full: true}
	resumed = options{full: true, resume: true}
)

func TestInterruptedRunResumes(t *testing.T) {
	enterSample(t)
	expectRun(t, fresh, "b-hangs", false)
	expectRun(t, resumed, "second", true, "a in b-hangs", "b in second", "c in second")
	expectRun(t, resumed, "third", true, "a in b-hangs", "b in second", "c in second")
	expectRun(t, fresh, "a-fails", false, "a in a-fails", "b in a-fails", "c in a-fails")
	expectRun(t, resumed, "fifth", false, "sample/a failed in an earlier run")
	expectRun(t, options{resume: true}, "quick", false, "only the full tier")
}

func TestFailureBeforeAnInterruptionStaysWithItsCommit(t *testing.T) {
	testenv.FullOnlyWithRace(t)
	enterSample(t)
	expectRun(t, fresh, "b-fails b-hangs", false)
	expectRun(t, resumed, "second", false, "sample/b failed in an earlier run", "b in b-fails", "c in second")
	must(t, os.WriteFile("fix", nil, 0o644))
	expectRun(t, resumed, "edited", false, "uncommitted changes")
	commitAll(t)
	expectRun(t, resumed, "fixed", true, "a in fixed", "b in fixed")
}

func TestSlowestStartFirst(t *testing.T) {
	t.Chdir(t.TempDir())
	earlier, err := openResults(options{}, io.Discard)
	must(t, err)
	earlier.record([]byte(`{"Action":"pass","Package":"fast","Elapsed":2}`))
	earlier.record([]byte(`{"Action":"pass","Package":"slow","Elapsed":90}`))
	earlier.record([]byte(`{"Action":"fail","Package":"slow","Elapsed":1}`))
	earlier.record([]byte(`{"Action":"skip","Package":"empty"}`))
	must(t, earlier.close())
	later, err := openResults(options{}, io.Discard)
	must(t, err)
	got := later.slowestFirst([]string{"empty", "fast", "new", "slow", "also-new"})
	if want := []string{"new", "also-new", "slow", "fast", "empty"}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
