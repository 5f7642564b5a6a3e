// Package verdict judges the figures of benchmarks. A regression against the last release
// fails the run, as does a broken bound on memory or counts. A goal is only reported.
package verdict

import (
	"fmt"
	"testing"
)

// The last release, which the benchmarks compare with, and which rolling upgrades start from.
const (
	Baseline        = "ba34538f"
	BaselineVersion = "1.0"
)

// Noise is the factor by which two measurements of the same binary may differ.
type Noise float64

// The noise of each method, on a host with other users.
const (
	Counted    Noise = 1.1  // instructions, statements and requests
	SideBySide Noise = 1.15 // times of concurrent runs
	InTurn     Noise = 1.3  // medians of alternating runs
	Once       Noise = 2    // times of single runs
)

// NoRegression fails t if a cost, relative to that of the release, exceeds the noise.
func NoRegression(t testing.TB, name string, ratio float64, noise Noise) {
	t.Helper()
	if ratio > float64(noise) {
		t.Errorf("regression: %s costs %.3g times as much as in %s; the limit is %v", name, ratio, BaselineVersion, noise)
	}
}

// Goal prints and returns whether a value is at most its goal: "met" or "missed".
func Goal(name string, value, atMost float64) (outcome string) {
	outcome = "missed"
	if value <= atMost {
		outcome = "met"
	}
	fmt.Printf("goal %s %s: %.3g, at most %.3g\n", name, outcome, value, atMost)
	return outcome
}
