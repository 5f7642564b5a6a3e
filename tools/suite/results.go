package main

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"sync"
)

// event is one line of go test -json; see "go doc test2json". The suite adds
// the action "commit" before the events of a package, unless there are uncommitted changes.
type event struct {
	Action  string
	Package string
	Test    string  `json:",omitempty"`
	Elapsed float64 `json:",omitempty"` // seconds
	Commit  string
}

// parseEvent returns the zero event for other text.
func parseEvent(line []byte) (e event) {
	_ = json.Unmarshal(line, &e)
	return e
}

// endsPackageWell includes a package without tests, which go test skips.
func (e event) endsPackageWell() bool {
	return e.Test == "" && (e.Action == "pass" || e.Action == "skip")
}

// results prints the events of all parts, and saves them. It is safe for concurrent use.
type results struct {
	dir           string  // has a file of events for each package and digest of its inputs
	commit        string  // "" with uncommitted changes
	inputs        *inputs // of the commit, if there is one
	durationsFile string

	mu        sync.Mutex
	out       io.Writer
	files     map[string]*os.File // by package
	durations map[string]float64  // of each package's last success, at any commit
	err       error               // of the first failed write
}

func openResults(o options, out io.Writer) (*results, error) {
	commit := cleanCommit()
	switch {
	case o.resume && !o.full:
		return nil, errors.New("only the full tier can resume")
	case o.resume && commit == "":
		return nil, errors.New("cannot resume with uncommitted changes; undo them, or run without RESUME")
	}
	tier := "bin/test-results/quick"
	if o.full {
		tier = "bin/test-results/full"
	}
	if o.race != "" {
		tier += "-race-" + o.race
	}
	r := &results{
		dir:           tier,
		commit:        commit,
		durationsFile: filepath.Join(tier, "durations.json"),
		out:           out,
		files:         map[string]*os.File{},
		durations:     map[string]float64{},
	}
	if commit != "" {
		var err error
		r.inputs, err = readInputs(commit)
		if err != nil {
			return nil, err
		}
	}
	// Missing or corrupt durations only change the order.
	text, _ := os.ReadFile(r.durationsFile)
	_ = json.Unmarshal(text, &r.durations)
	return r, os.MkdirAll(r.dir, 0o755)
}

func (r *results) path(pkg string) string {
	digest := "uncommitted"
	if r.commit != "" {
		digest = r.inputs.digest(pkg)
	}
	return filepath.Join(r.dir, url.PathEscape(pkg)+"."+digest+".json")
}

// slowestFirst begins with the packages of unknown duration, in their given order.
func (r *results) slowestFirst(packages []string) []string {
	r.mu.Lock()
	defer r.mu.Unlock()
	duration := func(pkg string) float64 {
		if seconds, known := r.durations[pkg]; known {
			return seconds
		}
		return math.Inf(1)
	}
	return slices.SortedStableFunc(slices.Values(packages), func(a, b string) int { return cmp.Compare(duration(b), duration(a)) })
}

// replay prints the saved events of the packages whose result is decided, and returns the other packages.
// The error names those that failed.
func (r *results) replay(packages []string) (undecided []string, failures error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, pkg := range packages {
		events, _ := os.ReadFile(r.path(pkg))
		events = events[:bytes.LastIndexByte(events, '\n')+1] // a crash may have cut the last line
		var ended, failed bool
		var commit string
		for line := range bytes.Lines(events) {
			e := parseEvent(line)
			commit = cmp.Or(commit, e.Commit)
			ended = ended || e.endsPackageWell()
			failed = failed || e.Action == "fail"
		}
		if failed {
			failures = errors.Join(failures, fmt.Errorf("%s failed in an earlier run, at %.8s, and its inputs have not changed", pkg, commit))
		}
		if ended || failed {
			r.write(r.out, events)
		} else {
			undecided = append(undecided, pkg)
		}
	}
	return undecided, failures
}

// record saves and prints one line of go test.
func (r *results) record(line []byte) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if e := parseEvent(line); e.Package != "" {
		err := r.save(e, line)
		r.err = cmp.Or(r.err, err)
	}
	r.write(r.out, line)
}

func (r *results) save(e event, line []byte) error {
	if r.files[e.Package] == nil {
		file, err := os.Create(r.path(e.Package))
		if err != nil {
			return err
		}
		r.files[e.Package] = file
		if r.commit != "" {
			text, _ := json.Marshal(event{Action: "commit", Package: e.Package, Commit: r.commit}) // plain data
			r.write(io.MultiWriter(file, r.out), append(text, '\n'))
		}
	}
	r.write(r.files[e.Package], line)
	if !e.endsPackageWell() {
		return nil
	}
	r.durations[e.Package] = e.Elapsed
	text, _ := json.MarshalIndent(r.durations, "", "\t") // plain data
	return os.WriteFile(r.durationsFile, text, 0o644)
}

func (r *results) write(to io.Writer, text []byte) {
	_, err := to.Write(text)
	r.err = cmp.Or(r.err, err)
}

// close follows all other calls. It returns the first error of any write.
func (r *results) close() error {
	for _, file := range r.files {
		r.err = cmp.Or(r.err, file.Close())
	}
	return r.err
}
