package cli

import (
	"bufio"
	"context"
	"io"
	"net"
	"os"
	"strings"
	"testing"
	"time"
)

func TestRecoverWithoutAdminListener(t *testing.T) {
	source, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer source.Close()
	go func() {
		for conn, err := source.Accept(); err == nil; conn, err = source.Accept() {
			_, _ = io.WriteString(conn, "\x0e\x00\x00\x00\xff\x6a\x04not allowed") // error 1130
			_ = conn.Close()
		}
	}()
	path, _ := settings(t)
	text, err := os.ReadFile(path)
	if err == nil {
		err = os.WriteFile(path, []byte(strings.ReplaceAll(string(text), "127.0.0.1:1", source.Addr().String())+"on_failure: wait\n"), 0o600)
	}
	if err != nil {
		t.Fatal(err)
	}
	if _, out, _ := call(t, "", "check", "-c", path); !strings.Contains(out, "on_failure: wait without an admin listener") {
		t.Errorf("check does not warn:\n%s", out)
	}

	ctx, stop := context.WithTimeout(t.Context(), 20*time.Second)
	logs, w := io.Pipe()
	go func() {
		Run(ctx, ctx, []string{"run", "-c", path}, strings.NewReader(""), io.Discard, w)
		_ = w.Close()
	}()
	defer func() {
		stop()
		_, _ = io.Copy(io.Discard, logs)
	}()
	for lines := bufio.NewScanner(logs); !strings.Contains(lines.Text(), "stop this process, which has no admin.listen"); t.Log(lines.Text()) {
		if !lines.Scan() {
			t.Fatal("no error advises to stop the process")
		}
	}
	go func() { _, _ = io.Copy(io.Discard, logs) }()
	if code, out, errs := call(t, "", "recover", "-c", path, "--destination", "shop"); code != 1 || !strings.Contains(errs, "stop binlogmq, rerun this command") {
		t.Errorf("exit code %d\n%s%s", code, out, errs)
	}
}
