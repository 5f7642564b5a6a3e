package main

import (
	"bufio"
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"os"
	"path"
	"slices"
	"strings"
)

// event is one line of go test -json; see "go doc test2json".
type event struct {
	Action      string
	Package     string
	ImportPath  string
	Test        string
	FailedBuild string // the import path that did not compile
	Output      string
	Elapsed     float64 // seconds
	Commit      string  // of the action "commit", which tools/suite adds
}

func main() {
	out := bufio.NewWriter(os.Stdout)
	ok, err := report(os.Stdin, out)
	out.Flush()
	if err != nil {
		fmt.Fprintln(os.Stderr, "report:", err)
	}
	if err != nil || !ok {
		os.Exit(1)
	}
}

// fullTierSkip is the message of testenv.FullOnly.
const fullTierSkip = "runs in make test-full"

const slowestListed = 20

type reporter struct {
	out      *bufio.Writer
	digest   digest
	output   map[testID][]byte      // of running tests
	builds   map[string][]byte      // compiler output by import path
	packages map[string]*packageRun // that have not finished
	timed    []event                // results of tests and their direct subtests

	unclaimedBuilds map[string]bool // failed builds that no package's result has named

	passed, failed, skipped, fullTier int
	brokenPackages                    int // also counted in failed
}

// packageRun is the state of one package's test binary.
type packageRun struct {
	commit     string // at which it ran, if known
	started    bool
	running    []string // tests without a result
	testFailed bool
}

// testID has an empty test for the package itself.
type testID struct{ pkg, test string }

func report(in io.Reader, out *bufio.Writer) (bool, error) {
	r := reporter{
		out: out, output: map[testID][]byte{}, builds: map[string][]byte{}, packages: map[string]*packageRun{}, unclaimedBuilds: map[string]bool{},
		digest: digest{races: map[string][]string{}, inRace: map[string]int{}},
	}
	lines := bufio.NewReader(in)
	for {
		line, err := lines.ReadBytes('\n')
		var e event
		if json.Unmarshal(line, &e) == nil && cmp.Or(e.Package, e.ImportPath) != "" {
			r.handle(e)
		} else {
			out.Write(line)
		}
		if err == io.EOF {
			return r.summarize(), nil
		}
		if err != nil {
			return false, err
		}
	}
}

func (r *reporter) handle(e event) {
	id := testID{e.Package, e.Test}
	if e.Package != "" && r.packages[e.Package] == nil {
		r.packages[e.Package] = new(packageRun)
	}
	p := r.packages[e.Package]
	switch e.Action {
	case "build-output":
		r.out.WriteString(e.Output)
		r.builds[e.ImportPath] = append(r.builds[e.ImportPath], e.Output...)
	case "build-fail":
		r.unclaimedBuilds[e.ImportPath] = true
	case "commit":
		p.commit = e.Commit
	case "start":
		p.started = true
	case "run":
		p.running = append(p.running, e.Test)
	case "output":
		r.output[id] = append(r.output[id], e.Output...)
		r.digest.output(e.Package, e.Output)
	case "pass", "fail", "skip":
		if e.Test == "" {
			r.finishPackage(e)
		} else {
			p.running = slices.DeleteFunc(p.running, func(test string) bool { return test == e.Test })
			p.testFailed = p.testFailed || e.Action == "fail"
			r.finishTest(e, string(r.output[id]))
		}
		delete(r.output, id)
		r.out.Flush()
	}
}

// actionCutOff is the result of a package whose events end early.
const actionCutOff = "cut off"

func (r *reporter) finishPackage(e event) {
	p := r.packages[e.Package]
	delete(r.packages, e.Package)
	if e.Action == "skip" {
		return
	}
	status := "ok"
	if raced := len(r.digest.races[e.Package]) > 0; e.Action != "pass" || raced {
		status = "FAIL"
		text := r.takeOutput(e.Package)
		r.out.WriteString(text)
		reason, details := explain(text)
		switch {
		case e.FailedBuild != "":
			delete(r.unclaimedBuilds, e.FailedBuild)
			reason, details = "build failed", string(r.builds[e.FailedBuild])
		case e.Action == actionCutOff:
			reason = "go test ended before the package did"
		case reason != "":
		case p.testFailed && len(p.running) == 0: // the failed tests explain it
		case raced:
			reason = "data race"
		default:
			reason = "the test binary exited with an error"
		}
		if len(p.running) > 0 {
			details = "unfinished: " + strings.Join(p.running, ", ") + "\n" + details
		}
		if reason != "" {
			r.failPackage(e.Package, reason, details)
		}
	}
	fmt.Fprintf(r.out, "%-4s  %-60s %7.1f s", status, e.Package, e.Elapsed)
	if p.commit != "" {
		fmt.Fprintf(r.out, "  at %.8s", p.commit)
	}
	r.out.WriteString("\n")
}

// takeOutput returns what a package printed outside of its finished tests. A
// panic or timeout is in the output of a test that never finished.
func (r *reporter) takeOutput(pkg string) string {
	var text []byte
	for _, id := range slices.SortedFunc(maps.Keys(r.output), func(a, b testID) int { return cmp.Compare(a.test, b.test) }) {
		if id.pkg == pkg {
			text = append(text, r.output[id]...)
			delete(r.output, id)
		}
	}
	return string(text)
}

// failPackage counts a failure that no failed test accounts for.
func (r *reporter) failPackage(pkg, reason, details string) {
	r.failed++
	r.brokenPackages++
	r.digest.failPackage(pkg, reason, details)
}

func (r *reporter) finishTest(e event, text string) {
	// A test's time excludes its parallel subtests, so those are listed too.
	if e.Elapsed >= 1 && strings.Count(e.Test, "/") <= 1 {
		r.timed = append(r.timed, e)
	}
	switch {
	case e.Action == "pass":
		r.passed++
		return
	case e.Action == "fail":
		r.failed++
	case strings.Contains(text, fullTierSkip):
		r.fullTier++
		return
	default:
		r.skipped++
	}
	r.digest.fail(e.Package, e.Test, text)
	r.out.WriteString(text)
}

// summarize prints the end of the report and returns whether the run succeeded.
func (r *reporter) summarize() bool {
	for _, pkg := range slices.Sorted(maps.Keys(r.packages)) {
		if r.packages[pkg].started {
			r.finishPackage(event{Action: actionCutOff, Package: pkg})
		}
	}
	for _, importPath := range slices.Sorted(maps.Keys(r.unclaimedBuilds)) {
		r.failPackage(importPath, "build failed", string(r.builds[importPath]))
	}
	if len(r.timed) > 0 {
		fmt.Fprintln(r.out, "slowest tests:")
	}
	slices.SortStableFunc(r.timed, func(a, b event) int { return cmp.Compare(b.Elapsed, a.Elapsed) })
	for _, e := range r.timed[:min(len(r.timed), slowestListed)] {
		fmt.Fprintf(r.out, "%7.1f s  %s %s\n", e.Elapsed, path.Base(e.Package), e.Test)
	}
	r.digest.print(r.out)
	if r.skipped > 0 {
		fmt.Fprintln(r.out, "skipped tests count as failures; use testenv.FullOnly to move a test to the full tier")
	}
	if r.fullTier > 0 {
		fmt.Fprintf(r.out, "%d more run only in make test-full\n", r.fullTier)
	}
	if r.brokenPackages > 0 {
		fmt.Fprintf(r.out, "failures of a package, outside its tests: %d\n", r.brokenPackages)
	}
	fmt.Fprintf(r.out, "%d passed, %d failed, %d skipped\n", r.passed, r.failed, r.skipped)
	return r.passed > 0 && r.failed+r.skipped == 0
}
