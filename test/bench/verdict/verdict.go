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
	return printGoal(name, value <= atMost, value, "at most", atMost)
}

// GoalAtLeast is Goal for a value that should be high.
func GoalAtLeast(name string, value, atLeast float64) (outcome string) {
	return printGoal(name, value >= atLeast, value, "at least", atLeast)
}

func printGoal(name string, met bool, value float64, bound string, goal float64) (outcome string) {
	outcome = "missed"
	if met {
		outcome = "met"
	}
	fmt.Printf("goal %s %s: %.3g, %s %.3g\n", name, outcome, value, bound, goal)
	return outcome
}
