package cli

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/test/testenv/leak"
)

func TestMain(m *testing.M) { leak.Main(m) }

// call runs the program inside the test, with a stop asked for before it begins.
func call(t *testing.T, stdin string, args ...string) (code int, out, errs string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Minute)
	defer cancel()
	var o, e bytes.Buffer
	code = Run(ctx, ctx, args, strings.NewReader(stdin), &o, &e)
	return code, o.String(), e.String()
}

// settings writes a configuration whose source nobody serves.
func settings(t *testing.T) (path, dir string) {
	t.Helper()
	dir = filepath.Join(t.TempDir(), "meta")
	path = filepath.Join(t.TempDir(), "config.yaml")
	text := `
meta: { file: { directory: "` + dir + `" } }
destinations:
  - name: shop
    source: { address: "127.0.0.1:1", user: u, password: s3cr3t }
    sinks: [{ name: out, file: { path: "` + filepath.Join(t.TempDir(), "out") + `" } }, { name: other, file: { path: "` + filepath.Join(t.TempDir(), "other") + `" } }]
  - name: audit
    source: { address: "127.0.0.1:1", user: u, password: s3cr3t }
    sinks: [{ name: out, file: { path: "` + filepath.Join(t.TempDir(), "audit") + `" } }]
`
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return path, dir
}

func TestUsageAndExitCodes(t *testing.T) {
	path, dir := settings(t)
	expand := strings.NewReplacer("SHOP", "-c "+path+" --destination shop", "FILE", path)
	for _, c := range []struct {
		line string
		code int
		want string // on standard output for code 0, else on standard error
	}{
		{"", 2, "Starting:\n  check "},
		{"--help", 0, "Operating:\n  pause "},
		{"--help", 0, "Advanced:\n  completion "},
		{"rnu", 2, "did you mean run?"},
		{"cursor sett --at latest", 2, "did you mean set?"},
		{"run --confg x", 2, "did you mean --config?"},
		{"help cursor set", 0, "--reconcile"},
		{"init --help", 0, "--mirror   "},
		{"help cursor set", 0, "--help   "},
		{"--help", 0, "Usage:"},
		{"cursor help", 0, "import-canal"},
		{"run -h", 0, "Examples:"},
		{"--version", 0, "binlogmq "},
		{"version", 0, "binlogmq "},
		{"completion bash", 0, "complete"},
		{"__complete sink reset SHOP --sink o", 0, "out\nother\n"},
		{"run", 2, "CONFIG_UNREADABLE"},
		{"run -c FILE more", 2, `unexpected argument "more"`},
		{"run -c FILE --log-level loud", 2, "log-level"},
		{"check -c /no/such/file", 2, "/no/such/file"},
		{"cursor", 2, "CLI_USAGE"},
		{"schema drop", 2, "CLI_USAGE"},
		{"cursor show -c FILE", 0, dir},
		{"cursor show -c=FILE --destination=shop", 0, dir},
		{"--config FILE cursor show", 0, dir},
		{"cursor set SHOP", 2, "--at is required"},
		{"cursor set -c FILE --at latest", 2, "--destination is required; expected one of: shop, audit"},
		{"cursor set -c FILE --at latest --destination --yes", 2, `unknown pipeline "--yes"`},
		{"cursor set SHOP --at yesterday", 2, "--at: "},
		{"cursor set SHOP --at snapshot", 2, "snapshot start"},
		{"cursor set SHOP --at -1h --since begin", 2, "requires --reconcile"},
		{"cursor skip SHOP", 2, "--gtid"},
		{"sink reset SHOP", 2, "--sink is required"},
		{"sink reset SHOP --sink out --yes=true", 1, "CLI_NOT_FOUND"},
		{"cursor forget SHOP --of a/b", 2, "--of"},
		{"cursor forget SHOP --of out", 1, "has no cursor"},
		{"cursor forget SHOP --sink out", 1, `has no cursor for "out"`},
		{"cursor forget SHOP --sink out --of 1001", 2, "either"},
		{"snapshot start SHOP --sink nope", 2, "nope"},
		{"cursor forget SHOP --of sink-out", 1, "has no cursor"},
		{"cursor forget SHOP --of 1001", 1, "CLI_NOT_FOUND"},
		{"cursor skip SHOP --at 4", 2, "FILE:OFFSET"},
		{"recover SHOP --choice skpi", 2, "skip"},
		{"cursor forget SHOP --of old", 1, "CLI_NOT_FOUND"},
		{"cursor export SHOP", 1, "CLI_NOT_FOUND"},
		{"cursor import SHOP --from FILE", 1, "CLI_IMPORT_INVALID"},
		{"schema forget -c FILE", 2, "--destination"},
		{"snapshot start SHOP --sinks nope", 2, "nope"},
		{"snapshot start SHOP --tables nope", 2, "schema.table"},
		{"snapshot start SHOP --where shop.item", 2, "TABLE=CONDITION"},
		{"snapshot start SHOP --where shop.item=1)OR(1", 2, "CLI_USAGE"},
		{"snapshot status -c FILE --destination nope", 2, "nope"},
		{"tail", 2, "URL is required"},
		{"tail postgres://u:s3cr3t@db", 2, "mysql://"},
		{"tail -ps3cr3t", 2, "unknown flag -p"},
		{"mysql://u:s3cr3t@db", 2, "unknown command"},
		{"init -c FILE", 1, "CLI_FILE_EXISTS"},
		{"init", 2, "URL is required"},
	} {
		code, out, errs := call(t, "", strings.Fields(expand.Replace(c.line))...)
		stream := errs
		if c.code == 0 {
			stream = out
		}
		if code != c.code || !strings.Contains(stream, c.want) || strings.Contains(out+errs, "s3cr3t") {
			t.Errorf("%s: exit code %d, want %d and %q\n%s%s", c.line, code, c.code, c.want, out, errs)
		}
	}
}

func TestEveryCommandAndFlagHasHelp(t *testing.T) {
	walk(new(app).rootCommand(), func(cmd *cobra.Command) {
		if cmd.Example == "" && !strings.Contains(cmd.CommandPath(), "completion") {
			t.Errorf("%s has no example", cmd.CommandPath())
		}
		cmd.LocalFlags().VisitAll(func(f *pflag.Flag) {
			if f.Usage == "" {
				t.Errorf("%s --%s has no help", cmd.CommandPath(), f.Name)
			}
		})
	})
}

func TestStateCommandsPrintJSONAndNeedNoPassword(t *testing.T) {
	path, _ := savedCursors(t, "", "a")
	text, err := os.ReadFile(path)
	if err == nil {
		err = os.WriteFile(path, bytes.ReplaceAll(text, []byte("password: p"), []byte("password: '${BINLOGMQ_UNSET}'")), 0o600)
	}
	if err != nil {
		t.Fatal(err)
	}
	for line, want := range map[string]int{"cursor show": 0, "schema show": 0, "snapshot start": 0, "snapshot status": 0, "version": 0, "check": 2} {
		if code, out, errs := call(t, "", append(strings.Fields(line), "--json", "-c", path)...); code != want || !json.Valid([]byte(out)) {
			t.Errorf("%s: exit code %d\n%s%s", line, code, out, errs)
		}
	}
	if code, out, errs := call(t, "", "cursor", "export", "-c", path); code != 0 || !json.Valid([]byte(out)) {
		t.Errorf("cursor export: exit code %d\n%s%s", code, out, errs)
	}
	if code, _, errs := call(t, "", "cursor", "set", "--at", "latest", "-c", path); code != 2 || !strings.Contains(errs, "CONFIG_VARIABLE_UNSET") {
		t.Errorf("cursor set: exit code %d, %s", code, errs)
	}
}

func TestParsePosition(t *testing.T) {
	now := time.Date(2026, 1, 31, 12, 0, 0, 0, time.UTC)
	for text, want := range map[string]string{
		"-1h": "2026-01-31T11:00:00Z", "2 days ago": "2026-01-29T12:00:00Z", "now": "latest", "b.000001:4": "b.000001:4",
		"1h": "", "-1": "", "2026-01-31 12:00": "",
	} {
		if got, err := parsePosition("--at", text, now); got != want || (err != nil) != (want == "") {
			t.Errorf("%q: got %q, %v; want %q", text, got, err, want)
		}
	}
}

func TestInterruptEndsPrompt(t *testing.T) {
	silent, keyboard := io.Pipe()
	defer keyboard.Close()
	ctx, interrupt := context.WithCancel(t.Context())
	interrupt()
	a := &app{answers: bufio.NewReader(silent), out: io.Discard}
	if err := a.confirm(ctx); errcode.Of(err) != errcode.CLINotConfirmed {
		t.Errorf("got %v", err)
	}
}
