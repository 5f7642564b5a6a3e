//go:build deploy

package deploy

import (
	"fmt"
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
	expectLicenses(t, "plain")
}

// expectLicenses copies the licenses out of a container, because the image has no shell.
func expectLicenses(t *testing.T, image string) {
	t.Helper()
	container := host.run(t, "docker create "+image)
	defer host.run(t, "docker rm --volumes "+container)
	const extract = "docker cp %s:/usr/share/doc/binlogmq/%s - | tar -xO"
	host.run(t, fmt.Sprintf(extract, container, "LICENSE"), "Apache License")
	host.run(t, fmt.Sprintf(extract, container, "THIRD_PARTY_LICENSES")+" | grep ^Module:",
		"Module: Go 1.", "Module: github.com/apache/pulsar-client-go v")
}
