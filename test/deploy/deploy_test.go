//go:build deploy

package deploy

import (
	"testing"
)

// TestDeploy runs its steps in order on one stack, because each start takes about a minute.
func TestDeploy(t *testing.T) {
	if workDir == "" {
		t.Fatal("this test needs its own namespaces; run make test-deploy")
	}
	s := &stack{engine: startEngine(t), header: readHeader(t), published: []string{"Grace"}}
	for _, step := range []struct {
		name string
		run  func(*testing.T)
	}{
		{"base images", loadImages},
		{"Dockerfile", testDockerfile},
		{"up", s.testUp},
		{"consumers", s.testConsumers},
		{"commands", s.testCommands},
		{"reload", s.testReload},
		{"cursor set", s.testCursorSet},
		{"engine restart", s.testEngineRestart},
		{"down and up", s.testDownAndUp},
		{"systemd", testSystemd},
		{"down with volumes", s.testDeletion},
	} {
		if !t.Run(step.name, step.run) {
			logs, _ := host.try("docker compose ps --all; docker compose logs --tail 40")
			t.Fatalf("services:\n%s", logs)
		}
	}
	for command, used := range s.header {
		if !used {
			t.Errorf("no step runs this command of docker-compose.yml: %s", command)
		}
	}
}

func testDockerfile(t *testing.T) {
	serveModules(t)
	host.run(t, "docker build --tag plain .")
	host.run(t, "docker run --rm plain version", "binlogmq ")
	host.run(t, "docker inspect --format '{{.Config.User}}' plain", "65532:65532")
}
