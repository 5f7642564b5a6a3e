//go:build bench

package rig

import (
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/test/bench/verdict"
	"github.com/binlogmq/binlogmq/test/process"
	"github.com/binlogmq/binlogmq/test/testenv"
)

// Binlogmq says how a run differs from the default configuration. Keys are
// written in YAML's flow style.
type Binlogmq struct {
	Binary string // default: this checkout's
	Codec  string // default: maxwell
	Broker string // default: the job's plain Kafka listener
	Linger string
	Output string // replaces the kafka section

	// DefaultTLS leaves it to the binary whether it encrypts its connections to the source.
	// Otherwise it does not, unless Source says so.
	DefaultTLS bool

	Admin, Source, Sink, Kafka string // additional keys; $TOPIC is the job's topic
}

// Command is a [Program].
func (b Binlogmq) Command(t *testing.T, j *Job) []string {
	start := j.Source.Start.String()
	if j.Snapshot {
		start = "snapshot"
		if !strings.Contains(b.Sink, "mirror:") {
			b.Sink = "mirror: false, " + b.Sink
		}
	}
	if b.Output == "" {
		// The keys are those of the other tools.
		b.Output = fmt.Sprintf("topic: $TOPIC, unique_keys: false, kafka: {brokers: [%q], %s}", cmp.Or(b.Broker, j.Kafka.Plain), b.Kafka)
	}
	if !b.DefaultTLS && !strings.Contains(b.Source, "tls:") {
		b.Source = "tls: false, " + b.Source
	}
	if Profile && !strings.Contains(b.Admin, "pprof:") {
		b.Admin = "pprof: true, " + b.Admin
		j.profiled = "current"
		if b.Binary != "" {
			j.profiled = "release"
		}
	}
	config := fmt.Sprintf("admin: {listen: %q, token: %s, %s}\ndestinations:\n", j.Admin, process.Token, b.Admin)
	for _, topic := range j.Topics {
		config += strings.ReplaceAll(fmt.Sprintf(`
  - name: $TOPIC
    source: {address: %q, user: repl, password: repl, %s}
    tables: ["bench.*"]
    start: %q
    sinks: [{name: out, codec: %s, %s, %s}]
`, j.Source.Addr, b.Source, start, cmp.Or(b.Codec, "maxwell"), b.Output, b.Sink), "$TOPIC", topic)
		if b.Linger != "" {
			config += "    linger: " + b.Linger + "\n"
		}
	}
	path := filepath.Join(t.TempDir(), "config.yaml")
	Check(t, os.WriteFile(path, []byte(config), 0o600))
	if b.Binary == "" {
		b.Binary = process.Binary(t)
	}
	// Run a copy, like an installed program. Linux may cache the linker's own output in
	// 2 MiB pieces, and then counts nearly the whole file as resident.
	installed := filepath.Join(t.TempDir(), "binlogmq")
	Output(t, "cp", b.Binary, installed)
	return []string{installed, "run", "-c", path}
}

// Get fetches a path from binlogmq's admin server.
func (j *Job) Get(path string) ([]byte, error) {
	request, err := http.NewRequest(http.MethodGet, "http://"+j.Admin+path, nil)
	if err != nil {
		return nil, err
	}
	request.Header.Set("Authorization", "Bearer "+process.Token)
	resp, err := http.DefaultClient.Do(request)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("GET %s: %s", path, resp.Status)
	}
	return io.ReadAll(resp.Body)
}

// sinks returns what binlogmq reports of its sinks.
func (j *Job) sinks(t *testing.T) (sinks []admin.Sink) {
	body, err := j.Get("/healthz")
	if err != nil {
		return nil // still starting; poll reports a lasting failure
	}
	var report admin.Report
	Check(t, json.Unmarshal(body, &report))
	for _, d := range report.Destinations {
		sinks = append(sinks, d.Sinks...)
	}
	return sinks
}

// confirmed returns how many messages binlogmq's sinks report as stored.
func (j *Job) confirmed(t *testing.T) (n int) {
	for _, s := range j.sinks(t) {
		n += int(s.Messages)
	}
	return n
}

// ReleasedBinary returns the path of the last release, which it builds on first use.
func ReleasedBinary(t *testing.T) string {
	_, binary := testenv.Release(t, verdict.Baseline)
	return binary
}
