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
	"regexp"
	"slices"
	"strings"
)

// event is one line of go test -json; see "go doc test2json".
type event struct {
	Action     string
	Package    string
	ImportPath string
	Test       string
	Output     string
	Elapsed    float64 // seconds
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

// said is a line that a test has written by itself: t.Log, t.Error and the like.
var said = regexp.MustCompile(`^\s+\w+_test\.go:\d+: `)

// Bounds of the digest: characters of a line, lines of a test, lines of a data race.
const (
	digestLine  = 400
	digestLines = 12
	digestRace  = 60
)

// digest collects what the end of the report repeats.
type digest struct {
	races  map[string][]string // by package: lines of its data races
	inRace map[string]int      // by package: lines of the race that is being printed, 0 between races
	failed []string
}

// output takes a line that a package's test has printed, whichever test it is ascribed to.
func (d *digest) output(pkg, line string) {
	if strings.Contains(line, "WARNING: DATA RACE") {
		d.inRace[pkg] = 1
	}
	if n := d.inRace[pkg]; n > 0 {
		if n <= digestRace {
			d.races[pkg] = append(d.races[pkg], line)
		}
		d.inRace[pkg]++
		if strings.HasPrefix(line, "======") {
			d.inRace[pkg] = 0
		}
	}
}

// fail takes all that a failed test has printed.
func (d *digest) fail(pkg, test, text string) {
	d.failed = append(d.failed, fmt.Sprintf("failed: %s %s\n", pkg, test))
	n := 0
	for line := range strings.Lines(text) {
		if said.MatchString(line) {
			if n++; n > digestLines {
				break
			}
			if len(line) > digestLine {
				line = line[:digestLine] + "...\n"
			}
			d.failed = append(d.failed, line)
		}
	}
}

func (d *digest) print(out *bufio.Writer) {
	for _, line := range d.failed {
		out.WriteString(line)
	}
	for _, pkg := range slices.Sorted(maps.Keys(d.races)) {
		fmt.Fprintf(out, "data race in the tests of %s\n%s", pkg, strings.Join(d.races[pkg], ""))
	}
}

// fullTierSkip is the message of testenv.FullOnly.
const fullTierSkip = "runs in make test-full"

const slowestListed = 20

type reporter struct {
	out    *bufio.Writer
	digest digest
	output map[testID][]byte // of running tests
	timed  []event           // results of tests and their direct subtests

	passed, failed, skipped, fullTier, brokenPackages int
}

// testID has an empty test for the package itself.
type testID struct{ pkg, test string }

func report(in io.Reader, out *bufio.Writer) (bool, error) {
	r := reporter{out: out, output: map[testID][]byte{}, digest: digest{races: map[string][]string{}, inRace: map[string]int{}}}
	lines := bufio.NewReader(in)
	for {
		line, err := lines.ReadBytes('\n')
		var e event
		if json.Unmarshal(line, &e) == nil {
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
	switch e.Action {
	case "build-output":
		r.out.WriteString(e.Output)
	case "build-fail":
		r.brokenPackages++
	case "output":
		r.output[id] = append(r.output[id], e.Output...)
		r.digest.output(e.Package, e.Output)
	case "pass", "fail", "skip":
		if e.Test == "" {
			r.finishPackage(e)
		} else {
			r.finishTest(e, string(r.output[id]))
		}
		delete(r.output, id)
		r.out.Flush()
	}
}

func (r *reporter) finishPackage(e event) {
	status := "ok"
	switch e.Action {
	case "skip":
		return
	case "fail":
		status = "FAIL"
		r.brokenPackages++
		// A panic or timeout is in the output of a test that never finished.
		for id, text := range r.output {
			if id.pkg == e.Package {
				r.out.Write(text)
			}
		}
	}
	fmt.Fprintf(r.out, "%-4s  %-60s %7.1f s\n", status, e.Package, e.Elapsed)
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
	fmt.Fprintf(r.out, "%d passed, %d failed, %d skipped\n", r.passed, r.failed, r.skipped)
	return r.passed > 0 && r.failed+r.skipped+r.brokenPackages == 0
}
