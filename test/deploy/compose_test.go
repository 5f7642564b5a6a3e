//go:build deploy

package deploy

import (
	"strings"
	"testing"
)

// A stack is the running Compose project.
type stack struct {
	engine    *process
	header    header
	published []string // the customers that both brokers must have
}

// run runs the header's command that contains words.
func (s *stack) run(t *testing.T, words string, want ...string) string {
	t.Helper()
	return host.run(t, s.header.command(t, words), want...)
}

// expect checks that both brokers have gained exactly these customers, and lost none.
func (s *stack) expect(t *testing.T, names ...string) {
	t.Helper()
	s.published = append(s.published, names...)
	expectInKafka(t, "shop.customers", s.published)
	expectInPulsar(t, "shop.customers", s.published)
}

func awaitHealthy(t *testing.T) {
	t.Helper()
	host.await(t, "docker compose ps --format '{{.Service}}={{.Health}}'",
		"mysql=healthy", "kafka=healthy", "pulsar=healthy", "binlogmq=healthy")
}

func (s *stack) testUp(t *testing.T) {
	// Compose must replace an outdated image.
	host.run(t, "docker tag plain binlogmq")
	if out := s.run(t, "up --wait"); strings.Contains(out, "Pulling") {
		t.Errorf("Compose asked a registry:\n%s", out)
	}
	awaitHealthy(t)
	expectLicenses(t, "binlogmq")
	s.expect(t)
	host.run(t, "curl -fsSL http://127.0.0.1:8088", "<html")
	host.run(t, "curl -fsS -H 'Authorization: Bearer local-demo-token' http://127.0.0.1:8088/api/status", `"shop"`)
}

func (s *stack) testConsumers(t *testing.T) {
	s.run(t, "INSERT INTO")
	s.expect(t, "Ada")
	for _, program := range []string{"kafka-console-consumer", "pulsar-client"} {
		consumer := host.start(t, s.header.command(t, program))
		consumer.awaitOutput(t, `"name":"Grace"`, `"name":"Ada"`)
		consumer.stop()
	}
}

func (s *stack) testCommands(t *testing.T) {
	if out := s.run(t, "binlogmq status", "shop", "kafka", "pulsar"); strings.Contains(out, "last error") {
		t.Errorf("an ordinary start left an error:\n%s", out)
	}
	s.run(t, "binlogmq recover", "nothing to recover")
	s.run(t, "snapshot start")
	s.expect(t, "Grace", "Ada")
}

// testReload edits with sed -i, which replaces the file as git and many editors do.
func (s *stack) testReload(t *testing.T) {
	s.run(t, "binlogmq reload", "0 changes")
	host.run(t, `sed -i 's/^      - kafka:/      - {name: added, kafka: {brokers: ["kafka:9092"]}, topic: added}\n      - name: kafka\n        kafka:/' deploy/compose.yaml`)
	s.run(t, "binlogmq reload", "added")
	host.await(t, s.header.command(t, "binlogmq status"), "added")
	s.expect(t, insert(t, "reloaded")...)
}

func (s *stack) testCursorSet(t *testing.T) {
	s.run(t, "stop binlogmq")
	insert(t, "skipped")
	host.run(t, s.header.command(t, "cursor set")+" <<<yes", "Type yes")
	names := insert(t, "moved")
	s.run(t, "start binlogmq")
	s.expect(t, names...)
}

func (s *stack) testEngineRestart(t *testing.T) {
	names := insert(t, "before-restart")
	s.engine.stop()
	if _, err := host.try("curl -s http://127.0.0.1:8088/healthz"); err == nil {
		t.Fatal("binlogmq outlived the engine")
	}
	s.engine = startEngine(t)
	awaitHealthy(t)
	s.expect(t, append(names, insert(t, "after-restart")...)...)
}

func (s *stack) testDownAndUp(t *testing.T) {
	names := insert(t, "before-down")
	s.run(t, "stop binlogmq")
	host.run(t, "docker compose ps --all --format 'exit={{.ExitCode}}' binlogmq", "exit=0")
	names = append(names, insert(t, "unread")...)
	s.run(t, "compose down")
	if left := host.run(t, "docker ps --all --quiet"); left != "" {
		t.Fatalf("containers remain: %s", left)
	}
	s.run(t, "up --wait")
	s.expect(t, append(names, insert(t, "after-up")...)...)
}

func (s *stack) testDeletion(t *testing.T) {
	const list = "docker volume ls --quiet --filter name=binlogmq"
	host.run(t, list, "cursors")
	s.run(t, "down --volumes")
	if left := host.run(t, list); left != "" {
		t.Errorf("volumes remain: %s", left)
	}
}
