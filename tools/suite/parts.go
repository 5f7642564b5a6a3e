package main

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
)

// Until durations are recorded, packages start in the order of these lists.
var (
	// slowWithRace have the race detector, like every package in no list.
	slowWithRace = []string{
		"./connector", "./sink/pulsar", "./sink/kafka", "./engine", "./control/factory", "./meta/zookeeper", "./meta/mysql",
		"./test/e2e/lifecycle", // its binary then needs few packages that are not compiled yet
	}
	// blackBox test the binary from outside, and the race detector multiplies their run time.
	blackBox = []string{
		"./test/e2e/pipeline", "./test/e2e/operations", "./test/e2e/verify", "./test/compat", "./test/chaos",
		"./test/consumers", "./test/release", "./test/apps", "./test/e2e/topology", scale, "./test/e2e/...", "./tools/demo",
	}
	// computing are slowed most by the race detector, so only the tests of their users have it.
	computing = []string{
		"./codec/canaljson", "./codec/canalpb", "./codec/debezium", "./codec/maxwell", "./config", "./event",
		"./control/recovery", "./app/recipe",
		"./connector/binlog", "./connector/ddl", "./connector/schema", "./connector/snapshot", "./connector/internal/catalog",
		"./meta/internal/layered", "./app/cli", "./app/migrate", "./control/state",
		"./control/mirror/drift", "./control/mirror/policy", "./control/mirror/verify/...", "./internal/lib/encoding/...",
		"./internal/lib/syntax/...", "./bridge/transform", "./internal/lib/errcode", "./internal/value/...",
		"./test/grammar", "./test/fixtures", "./tools/docs", "./tools/licenses", "./tools/mutation",
	}
)

const (
	scale = "./test/scale/..."
	// In the full tier, these suites of blackBox run a binary with the race detector.
	binaryWithRace = "pipeline,chaos"
	// These tests only decode files. make test runs them without the race detector, and the full tier with it.
	decodingTests = "^Test(Golden|Fixtures)"
)

// part is one run of go test.
type part struct {
	name     string
	packages []string // import paths
	parallel int
	flags    []string
	env      []string
	servers  string // the directory of its own shared servers, if it has any
}

// plan divides the module's packages into the parts of a tier.
func plan(o options) ([]part, error) {
	var l lister
	slow := l.list(slowWithRace...)
	plain := part{name: "plain", parallel: o.parallel}
	plain.packages = without(l.list(slices.Concat(blackBox, computing)...), slow)
	race := part{name: "race", parallel: o.parallel}
	race.packages = slices.Concat(slow, without(l.list("./..."), slices.Concat(slow, plain.packages)))
	if o.race != "0" {
		race.flags = []string{"-race"}
	}
	if !o.full {
		race.flags = append(race.flags, "-skip", decodingTests)
		plain.packages = without(plain.packages, l.listUntagged(computing...)) // make test has run them
		plain.env = []string{"BINLOGMQ_TEST_RACE=" + cmp.Or(o.race, "0")}
		return []part{race, plain}, l.err
	}

	plain.env = []string{"BINLOGMQ_TEST_RACE=" + cmp.Or(o.race, binaryWithRace)}
	large := part{name: "scale", parallel: o.parallel, packages: l.list(scale), env: plain.env}
	plain.packages = without(plain.packages, large.packages)
	names := strings.Fields(o.parts)
	if len(names) > 2 { // no more packages at once than in the quick tier; plain takes longest
		race.parallel = max(1, o.parallel/2)
		large.parallel = max(1, o.parallel/2)
	}
	parts, err := selectParts([]part{race, plain, large}, names)
	return parts, errors.Join(l.err, err)
}

// selectParts also gives each part its own servers, so that no broker collects the topics of the whole tier.
func selectParts(all []part, names []string) ([]part, error) {
	state, err := filepath.Abs(cmp.Or(os.Getenv("BINLOGMQ_TESTENV_DIR"), ".testenv"))
	if err != nil {
		return nil, err
	}
	var selected []part
	for _, p := range all {
		if slices.Contains(names, p.name) {
			p.servers = filepath.Join(state, "part-"+p.name)
			selected = append(selected, p)
		}
	}
	if len(selected) == 0 || len(selected) != len(names) {
		return nil, fmt.Errorf("PARTS is %q; choose from race, plain and scale", strings.Join(names, " "))
	}
	return selected, nil
}

func without(packages, unwanted []string) []string {
	return slices.DeleteFunc(packages, func(p string) bool { return slices.Contains(unwanted, p) })
}

// lister expands patterns in their order, and keeps its first error.
type lister struct{ err error }

func (l *lister) list(patterns ...string) []string {
	return l.goList("-tags=integration", patterns)
}

// listUntagged returns the packages that are the same with any build tag.
func (l *lister) listUntagged(patterns ...string) []string {
	return l.goList("-f={{if not .IgnoredGoFiles}}{{.ImportPath}}{{end}}", patterns)
}

func (l *lister) goList(flag string, patterns []string) []string {
	cmd := exec.Command("go", append([]string{"list", "-find", flag}, patterns...)...)
	cmd.Stderr = os.Stderr
	out, err := cmd.Output()
	if err != nil && l.err == nil {
		l.err = fmt.Errorf("listing the packages of tools/suite/parts.go: %w", err)
	}
	return strings.Fields(string(out))
}
