//go:build integration

package release

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/test/process"
	"github.com/binlogmq/binlogmq/test/testenv"
)

// TestDocumentedGoAPI compiles a program that uses the names in the last release's user docs.
// Compiling it in that release too proves that the program has not followed a later change.
func TestDocumentedGoAPI(t *testing.T) {
	program, err := filepath.Abs("testdata/documented/main.go")
	if err != nil {
		t.Fatal(err)
	}
	for _, dir := range []string{lastRelease(t).dir, repository} {
		output(t, dir, "go", "build", "-o", os.DevNull, program)
	}
}

// TestConfigKeys also covers the Go field of each key, because a configuration can be built in code.
func TestConfigKeys(t *testing.T) {
	program, err := filepath.Abs("testdata/keys/main.go")
	if err != nil {
		t.Fatal(err)
	}
	keys := func(dir string) []string { return strings.Split(output(t, dir, "go", "run", program), "\n") }
	requireAll(t, keys(lastRelease(t).dir), keys(repository))
}

// A trailing -h makes a command parse its flags and exit without acting.
func TestCommandsAndFlags(t *testing.T) {
	r := lastRelease(t)
	want := map[string]int{"": 2, "rnu": 2, "cursor": 2, "run --no-such-flag -h": 2, "run -c no-such-file": 2, "--version": 0, "help": 0}
	for _, line := range documentedCommands(t, r) {
		want[line+" -h"] = 0
	}
	for line, code := range want {
		for _, binary := range []string{r.binary, process.Binary(t)} {
			cmd := process.CommandOf(t, binary, strings.Fields(line)...)
			if out, err := cmd.CombinedOutput(); cmd.ProcessState.ExitCode() != code {
				t.Errorf("%s %s: %v, want exit code %d\n%s", binary, line, err, code, out)
			}
		}
	}
}

var (
	commandRow   = regexp.MustCompile(`(?m)^  ([a-z-]+) +[A-Z][a-z]`)
	flagRow      = regexp.MustCompile(`(?m)^  (?:(-[a-z]), |    )(--[a-z-]+)( \S+)?  `)
	sampleValues = map[string]string{" DURATION": " 1s", " FILTER": " a.b=id>1", " OPTION=VALUE": " a=b", " LEVEL": " debug", "": ""}
)

// documentedCommands returns a line for each command in a release's help, with all its flags.
func documentedCommands(t *testing.T, r release) []string {
	lines := helpLines(t, r)
	if strings.Count(strings.Join(lines, ""), " --") < 100 {
		t.Fatalf("the release's list is implausibly short: %q", lines)
	}
	return lines
}

// helpLines returns the lines of one command and of its subcommands.
func helpLines(t *testing.T, r release, command ...string) []string {
	help := output(t, r.dir, r.binary, slices.Concat(command, []string{"--help"})...)
	_, usage, _ := strings.Cut(help, "Usage:")
	line := strings.Join(command, " ")
	for _, row := range flagRow.FindAllStringSubmatch(usage, -1) {
		short, long, placeholder := row[1], row[2], row[3]
		value, ok := sampleValues[strings.ToUpper(placeholder)]
		if !ok {
			value = " 1"
		}
		line += " " + long + value
		if short != "" {
			line += " " + short + value
		}
	}
	lines := []string{line}
	for _, row := range commandRow.FindAllStringSubmatch(usage, -1) {
		lines = append(lines, helpLines(t, r, slices.Concat(command, row[1:])...)...)
	}
	return lines
}

func TestRoutesAndMetrics(t *testing.T) {
	requireAll(t, httpSurface(t, lastRelease(t).binary), httpSurface(t, process.Binary(t)))
}

// httpSurface runs a binary and lists the status and JSON fields of each route,
// and the name, type and labels of each metric.
func httpSurface(t *testing.T, binary string) (surface []string) {
	db := testenv.MySQL(t, "mysql")
	schema, dir := db.Database(), t.TempDir()
	db.Exec("CREATE TABLE " + schema + ".t (id INT PRIMARY KEY)")
	p := process.StartWith(t, fmt.Sprintf(`
meta: { file: { directory: %q } }
destinations:
  - name: %[2]s
    source: { address: %[3]q, user: %s, password: %s }
    tables: ["%[2]s.*"]
    sinks: [{ name: out, file: { path: %[6]q } }]
`, filepath.Join(dir, "state"), schema, db.Addr, db.ReplUser, db.ReplPassword, filepath.Join(dir, "out")), process.Options{Binary: binary})
	defer p.Stop()
	p.Await("a known lag", patience, func(r *admin.Report) bool { return r.Ready() && r.Healthy() && r.Destinations[0].LagKnown })

	const snapshot = "/api/destinations/NAME/snapshot"
	values := regexp.MustCompile(`="[^"]*"| [-+0-9.e]+$`)
	for _, route := range []string{"GET /healthz", "GET /readyz", "GET /metrics", "GET " + snapshot, "POST " + snapshot + "/cancel", "POST " + snapshot} {
		method, path, _ := strings.Cut(strings.Replace(route, "NAME", schema, 1), " ")
		status, body := request(t, method, "http://"+p.Admin()+path, "{}")
		surface = append(surface, fmt.Sprint(route, " ", status))
		var document any
		if json.Unmarshal(body, &document) == nil {
			surface = append(surface, fieldPaths(route+" ", document)...)
		}
		for line := range strings.SplitSeq(string(body), "\n") {
			if strings.HasPrefix(strings.TrimPrefix(line, "# TYPE "), "binlogmq_") {
				surface = append(surface, values.ReplaceAllString(line, ""))
			}
		}
	}
	return surface
}

// request calls the admin API with the token.
func request(t *testing.T, method, url, document string) (status int, body []byte) {
	t.Helper()
	req, err := http.NewRequestWithContext(t.Context(), method, url, strings.NewReader(document))
	if err != nil {
		t.Fatal(err)
	}
	req.Header.Set("Content-Type", "application/json")
	req.Header.Set("Authorization", "Bearer "+process.Token)
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	if body, err = io.ReadAll(resp.Body); err != nil {
		t.Fatal(err)
	}
	return resp.StatusCode, body
}

func fieldPaths(prefix string, value any) (paths []string) {
	switch value := value.(type) {
	case map[string]any:
		for name, field := range value {
			paths = append(paths, fieldPaths(prefix+"."+name, field)...)
		}
	case []any:
		for _, item := range value {
			paths = append(paths, fieldPaths(prefix, item)...)
		}
	}
	return append(paths, prefix)
}

func requireAll(t *testing.T, released, current []string) {
	t.Helper()
	if len(released) < 100 {
		t.Fatalf("the release's list is implausibly short: %q", released)
	}
	for _, item := range released {
		if !slices.Contains(current, item) {
			t.Errorf("released, but missing now: %s", item)
		}
	}
}
