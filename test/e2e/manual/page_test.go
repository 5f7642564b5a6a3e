package manual

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

const root = "../../.."

// A step is a code block, an action or a heading.
type step struct {
	line int
	kind string // "heading", "action" or the block's language
	text string

	exitCode int
	file     string
	notRun   bool
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func read(t *testing.T, path ...string) string {
	t.Helper()
	data, err := os.ReadFile(filepath.Join(path...))
	must(t, err)
	return string(data)
}

func guide(t *testing.T) []string {
	paths, err := filepath.Glob(root + "/docs/guide/*.md")
	must(t, err)
	return paths
}

// pages returns the paths of the guide and the READMEs.
func pages(t *testing.T) []string {
	return append(guide(t), root+"/README.md", root+"/examples/cache/README.md", root+"/examples/search/README.md")
}

var comment = regexp.MustCompile(`^<!-- (?:exits with 1|(test|file|not run): (.+)) -->$`)

func parsePage(t *testing.T, path string) (steps []step) {
	t.Helper()
	lines := strings.Split(read(t, path), "\n")
	var block step
	for i := 0; i < len(lines); i++ {
		line := lines[i]
		switch match := comment.FindStringSubmatch(line); {
		case strings.HasPrefix(line, "```"):
			length := slices.Index(lines[i+1:], "```")
			if length < 0 {
				t.Fatalf("%s:%d: the block does not end", path, i+1)
			}
			block.line, block.kind, block.text = i+1, line[3:], strings.Join(lines[i+1:i+1+length], "\n")
			steps, block = append(steps, block), step{}
			i += length + 1
		case block != step{}:
			t.Fatalf("%s:%d: a block must follow the comment", path, i)
		case strings.HasPrefix(line, "## "):
			steps = append(steps, step{line: i + 1, kind: "heading", text: line[3:]})
		case match == nil:
			if strings.Contains(line, "```") || strings.Contains(line, "<!--") {
				t.Fatalf("%s:%d: an indented block or an unknown comment would go untested", path, i+1)
			}
		case match[1] == "test":
			steps = append(steps, step{line: i + 1, kind: "action", text: match[2]})
		case match[1] == "file":
			block.file = match[2]
		case match[1] == "not run":
			block.notRun = true
		default:
			block.exitCode = 1
		}
	}
	return steps
}

// variable matches numbers, and the times, durations and IDs that contain them.
var variable = regexp.MustCompile(`[\wµ]*\d[\wµ]*([-+:.]\d[\wµ]*)*`)

func stableText(text string) string {
	return strings.Join(strings.Fields(variable.ReplaceAllString(text, "#")), " ")
}

// missing returns the first part of the shown output that was not printed in that order, or "".
func missing(shown, printed string) string {
	rest := stableText(printed)
	for part := range strings.SplitSeq(strings.ReplaceAll(shown, "...", "\n"), "\n") {
		var found bool
		if _, rest, found = strings.Cut(rest, stableText(part)); !found {
			return part
		}
	}
	return ""
}

func TestOutputIsComparedByItsWords(t *testing.T) {
	const printed = "up 1m3.5s: healthy\r\n  lag   250ms at binlog.000002:4\r\n"
	for shown, want := range map[string]string{
		"up 2s: healthy\nlag 0s at binlog.000001:157": "",
		"up ... at binlog":     "",
		"up 2s: unhealthy":     "up 2s: unhealthy",
		"lag 0s\nhealthy":      "healthy",
		"healthy\nlag unknown": "lag unknown",
	} {
		if got := missing(shown, printed); got != want {
			t.Errorf("%q: missing %q, want %q", shown, got, want)
		}
	}
}

func TestManualStaysShort(t *testing.T) {
	for _, c := range []struct {
		name     string
		patterns []string
		limit    int
	}{
		{"all documents", []string{"*.md", "config.yaml.example", "docs/*/*.md", "docs/*/*/*.md", "examples/*/*.md"}, 74000},
		{"a newcomer's pages", []string{
			"README.md", "docs/guide/getting-started.md", "docs/guide/concepts.md", "docs/guide/mysql.md", "docs/guide/kafka.md",
		}, 4800},
	} {
		words := 0
		for _, pattern := range c.patterns {
			paths, err := filepath.Glob(root + "/" + pattern)
			if len(paths) == 0 {
				t.Fatalf("no file matches %s (%v)", pattern, err)
			}
			for _, path := range paths {
				words += len(strings.Fields(read(t, path)))
			}
		}
		if words > c.limit {
			t.Errorf("%s have %d words, and the limit is %d; remove repetition, or move internals to comments", c.name, words, c.limit)
		}
	}
}

func TestGuideShowsCompiledCode(t *testing.T) {
	program := read(t, root, "examples/callback/main.go")
	for _, path := range pages(t) {
		for _, s := range parsePage(t, path) {
			if s.kind == "go" && !strings.Contains(program, s.text) {
				t.Errorf("%s:%d differs from examples/callback", path, s.line)
			}
		}
	}
}

func TestManualCoversTheAlerts(t *testing.T) {
	alertsIn := func(path string) []string {
		names := regexp.MustCompile(`Binlogmq\w+`).FindAllString(read(t, root, path), -1)
		slices.Sort(names)
		return slices.Compact(names)
	}
	shipped, covered := alertsIn("deploy/monitoring/alerts.yaml"), alertsIn("docs/guide/failures.md")
	if len(shipped) == 0 || !slices.Equal(shipped, covered) {
		t.Errorf("the alerts are %v, but failures.md has %v", shipped, covered)
	}
}
