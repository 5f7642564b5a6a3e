package main

import (
	"bufio"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
)

// said matches up to five lines of a test's own message: t.Log, t.Error and the like.
var said = regexp.MustCompile(`(?m)^ +\w+_test\.go:\d+: .*(\n {8}.*){0,4}`)

// Bounds of the digest: characters of a line, messages of a test, lines of a data race.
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
	for _, message := range said.FindAllString(text, digestLines) {
		for line := range strings.Lines(message) {
			d.failed = append(d.failed, shorten(line))
		}
	}
}

// failPackage takes a failure outside of any test.
func (d *digest) failPackage(pkg, reason, details string) {
	d.failed = append(d.failed, fmt.Sprintf("failed: %s (%s)\n", pkg, reason))
	lines := slices.Collect(strings.Lines(details))
	for _, line := range lines[:min(len(lines), digestLines)] {
		d.failed = append(d.failed, "    "+shorten(line))
	}
}

func shorten(line string) string {
	if len(line) > digestLine {
		return line[:digestLine] + "...\n"
	}
	return strings.TrimSuffix(line, "\n") + "\n"
}

// causes are the lines with which a test binary announces its failure.
var causes = []struct{ prefix, reason string }{
	{"panic: test timed out", "timeout"},
	{"*** Test killed", "timeout"},
	{"panic: ", "panic"},
	{"fatal error: ", "panic"},
	{"goroutines are left behind", "goroutine leak"}, // see leak.Main
}

// explain returns why a package failed, and its output from that line on. If
// the cause is unknown, it returns the last lines.
func explain(output string) (reason, details string) {
	lines := slices.Collect(strings.Lines(output))
	for i, line := range lines {
		for _, c := range causes {
			if strings.HasPrefix(line, c.prefix) {
				return c.reason, strings.Join(lines[i:], "")
			}
		}
	}
	return "", strings.Join(lines[max(0, len(lines)-digestLines+1):], "")
}

func (d *digest) print(out *bufio.Writer) {
	for _, line := range d.failed {
		out.WriteString(line)
	}
	for _, pkg := range slices.Sorted(maps.Keys(d.races)) {
		fmt.Fprintf(out, "data race in the tests of %s\n%s", pkg, strings.Join(d.races[pkg], ""))
	}
}
