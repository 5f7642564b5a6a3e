package testenv

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// The client libraries of the brokers' own projects, for [Java].
const (
	KafkaClients = "org.apache.kafka:kafka-clients:4.4.0"
	PulsarClient = "org.apache.pulsar:pulsar-client:4.2.4"
)

// Java returns the command that runs a Java source file, with libraries GROUP:ARTIFACT:VERSION from Maven.
// The caller starts it, and it is killed when ctx ends.
func Java(t testing.TB, ctx context.Context, libraries []string, file string, args ...string) *exec.Cmd {
	t.Helper()
	return script(t, ctx, "java.sh", "classpath", libraries, file, args)
}

// script downloads a program's libraries with a script in testenv/, and returns the command that runs the program.
func script(t testing.TB, ctx context.Context, name, get string, libraries []string, file string, args []string) *exec.Cmd {
	t.Helper()
	list := strings.Join(libraries, ",")
	if _, err := run(nil, name, get, list); err != nil {
		t.Fatal(err)
	}
	dir, err := root()
	if err != nil {
		t.Fatal(err)
	}
	// A killed JVM leaves its unpacked native libraries behind. t.TempDir would fail the test
	// if the program were still writing at cleanup.
	temp, err := os.MkdirTemp("", "binlogmq-program-")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = os.RemoveAll(temp) })
	cmd := exec.CommandContext(ctx, filepath.Join(dir, "testenv", name), append([]string{"run", list, file}, args...)...)
	cmd.Env = append(os.Environ(), "TMPDIR="+temp)
	return cmd
}
