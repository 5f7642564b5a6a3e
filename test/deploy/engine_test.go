//go:build deploy

package deploy

import (
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

const (
	// gateway is the test's address on the engine's default network.
	gateway     = "172.17.0.1"
	moduleProxy = gateway + ":3000"
)

// startEngine starts the private Docker engine, with the data of the previous one.
func startEngine(t *testing.T) *process {
	settings, err := json.Marshal(map[string]any{
		"hosts":               []string{os.Getenv("DOCKER_HOST")},
		"group":               "root",
		"bip":                 gateway + "/16",
		"data-root":           filepath.Join(workDir, "engine"),
		"deprecated-key-path": filepath.Join(workDir, "key.json"),
		// run.sh removes the control groups with this name.
		"cgroup-parent": filepath.Base(workDir),
		"exec-opts":     []string{"native.cgroupdriver=cgroupfs"},
	})
	must(t, err)
	must(t, os.WriteFile(filepath.Join(workDir, "daemon.json"), settings, 0o600))
	engine := host.start(t, "testenv/deploy/engine.sh --config-file ../daemon.json")
	engine.awaitOutput(t, "API listen on")
	return engine
}

// loadImages gives the engine the images that testenv/deploy/images.sh has prepared.
func loadImages(t *testing.T) {
	_, err := os.Stat(filepath.Join(workDir, "images/base"))
	standIns := err == nil
	if standIns {
		host.run(t, "tar -c -C ../images/base . | docker import --change 'ENV PATH=/usr/sbin:/usr/bin' - stand-in")
	}
	for line := range strings.Lines(host.run(t, "cat ../images/tags")) {
		name, tag, _ := strings.Cut(strings.TrimSpace(line), " ")
		if standIns {
			t.Logf("%s is a stand-in", tag)
			host.run(t, fmt.Sprintf("docker build --tag %s ../images/%s", tag, name))
		} else {
			t.Logf("%s is the official image", tag)
			host.run(t, fmt.Sprintf("docker load --input ../images/%s.tar", name))
		}
		if name == "golang" {
			host.run(t, fmt.Sprintf("docker build --tag %s - <<<'FROM %[1]s\nENV GOPROXY=http://%s'", tag, moduleProxy))
		}
	}
}

// serveModules serves the host's module cache to builds, which have no other network.
func serveModules(t *testing.T) {
	listener, err := net.Listen("tcp", moduleProxy)
	must(t, err)
	modules := filepath.Join(host.run(t, "go env GOMODCACHE"), "cache/download")
	server := &http.Server{Handler: http.FileServer(http.Dir(modules))}
	go server.Serve(listener)
	t.Cleanup(func() { server.Close() })
}
