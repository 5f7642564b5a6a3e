//go:build deploy

package deploy

import (
	"strings"
	"testing"
)

// A header holds the commands in the Compose file's first comment, and whether a step has used each.
type header map[string]bool

func readHeader(t *testing.T) header {
	h := header{}
	for line := range strings.Lines(host.run(t, "cat docker-compose.yml")) {
		text, comment := strings.CutPrefix(line, "#")
		if !comment {
			break
		}
		if strings.HasPrefix(text, "  ") {
			h[strings.TrimSpace(text)] = false
		} else if strings.Contains(text, "docker compose") {
			t.Fatalf("put this command on an indented line, so that it is tested: %s", line)
		}
	}
	return h
}

// command returns the shortest command that contains words.
func (h header) command(t *testing.T, words string) string {
	t.Helper()
	var found string
	for command := range h {
		if strings.Contains(command, words) && (found == "" || len(command) < len(found)) {
			found = command
		}
	}
	if found == "" {
		t.Fatalf("the header of docker-compose.yml has no command with %q", words)
	}
	h[found] = true
	return found
}
