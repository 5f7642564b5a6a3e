package testenv

import (
	"math/rand/v2"
	"os"
	"strconv"
	"testing"
	"time"
)

// Full reports whether the full tier runs (make test-full). It adds the
// version matrix and the long loops.
func Full() bool { return os.Getenv("BINLOGMQ_TEST_FULL") == "1" }

// FullOnly assigns a test to the full tier. With BINLOGMQ_TEST_ALL=1, it also runs at the size of the quick tier.
func FullOnly(t testing.TB) {
	t.Helper()
	if !runsAll() {
		t.Skip("runs in make test-full")
	}
}

func runsAll() bool { return Full() || os.Getenv("BINLOGMQ_TEST_ALL") == "1" }

// FullOnlyWithRace is for a test without servers that the race detector slows too much.
// make test-unit runs it without the detector, and the full tier with it.
func FullOnlyWithRace(t testing.TB) {
	t.Helper()
	if raceEnabled {
		FullOnly(t)
	}
}

// ByRace returns small under the race detector in the quick tier, and otherwise normal.
func ByRace[T any](small, normal T) T {
	if raceEnabled {
		return ByTier(small, normal)
	}
	return normal
}

// ByTier returns quick in make test-integration and full in make test-full.
func ByTier[T any](quick, full T) T {
	if Full() {
		return full
	}
	return quick
}

// Seed returns a seed for a test's random choices, which the test must print.
// It is fixed in the quick tier, so that chance does not decide a merge. The full tier explores.
func Seed() uint64 { return ByTier(1, 1+rand.Uint64N(1e9)) }

// seedsPerDay exceeds the length of any run, so that the runs of two days share no seed.
const seedsPerDay = 1_000_000

// Seeds returns the first seed of a simulation and the number of seeds, and logs both. The
// environment variable countName overrides count, and BINLOGMQ_SIM_SEED the first seed.
//
// The quick tier starts at 1. The full tier and a run with a given count start at a seed from
// the date, such as 20260131000000, so that each day tries new ones.
func Seeds(t testing.TB, countName string, count uint64) (first, n uint64) {
	t.Helper()
	first = 1
	if Full() || os.Getenv(countName) != "" {
		year, month, day := time.Now().UTC().Date()
		first = uint64(year*10_000+int(month)*100+day) * seedsPerDay
	}
	first = envNumber(t, "BINLOGMQ_SIM_SEED", first)
	n = envNumber(t, countName, count)
	t.Logf("BINLOGMQ_SIM_SEED=%d %s=%d", first, countName, n)
	return first, n
}

func envNumber(t testing.TB, name string, fallback uint64) uint64 {
	text := os.Getenv(name)
	if text == "" {
		return fallback
	}
	n, err := strconv.ParseUint(text, 10, 64)
	if err != nil {
		t.Fatalf("%s: %v", name, err)
	}
	return n
}
