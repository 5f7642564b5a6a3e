// Package deploy tests the files that otherwise only a container engine or a package manager would read.
package deploy

import (
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"gopkg.in/yaml.v3"

	"github.com/binlogmq/binlogmq/config"
)

type service struct {
	Image       string
	Build       any
	PullPolicy  string `yaml:"pull_policy"`
	Restart     string
	WorkingDir  string `yaml:"working_dir"`
	Ports       []string
	StopGrace   time.Duration `yaml:"stop_grace_period"`
	Volumes     []string
	Environment map[string]string
	Healthcheck *struct {
		Test    []string
		Retries int
	}
	DependsOn map[string]struct{ Condition string } `yaml:"depends_on"`
}

func TestComposeIsComplete(t *testing.T) {
	text, err := os.ReadFile("../docker-compose.yml")
	if err != nil {
		t.Fatal(err)
	}
	var compose struct {
		Services map[string]service
		Volumes  map[string]any
	}
	if err := yaml.Unmarshal(text, &compose); err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"mysql", "kafka", "pulsar", "binlogmq"} {
		if _, ok := compose.Services[name]; !ok {
			t.Errorf("no service %s", name)
		}
	}
	for name, s := range compose.Services {
		if first, _, found := strings.Cut(s.Image, "/"); found && strings.ContainsAny(first, ".:") {
			t.Errorf("%s: image %s names a registry", name, s.Image)
		}
		if s.Build == nil && !regexp.MustCompile(`:\d+\.\d+`).MatchString(s.Image) {
			t.Errorf("%s: the image %s names no minor version, so a pull could bring an untested one", name, s.Image)
		}
		if s.Build != nil && s.PullPolicy != "build" {
			t.Errorf("%s: Compose would pull the image, or keep an outdated one", name)
		}
		if s.Restart != compose.Services["binlogmq"].Restart {
			t.Errorf("%s: restart is %q, so only some services would return after a reboot", name, s.Restart)
		}
		if s.Healthcheck == nil {
			t.Errorf("%s: no healthcheck", name)
		}
		if len(s.Ports) == 0 || slices.ContainsFunc(s.Ports, func(p string) bool { return !strings.HasPrefix(p, "127.0.0.1:") }) {
			t.Errorf("%s: ports %v, want some, all on loopback", name, s.Ports)
		}
		if !slices.ContainsFunc(s.Volumes, func(v string) bool { return !strings.HasPrefix(v, "./") }) {
			t.Errorf("%s: no named volume, so the cursors would outlive its data", name)
		}
		for other, d := range s.DependsOn {
			if compose.Services[other].Healthcheck == nil || d.Condition != "service_healthy" {
				t.Errorf("%s does not wait for a healthy %s", name, other)
			}
		}
		for _, v := range s.Volumes {
			from, _, _ := strings.Cut(v, ":")
			if path, local := strings.CutPrefix(from, "./"); local {
				if info, err := os.Stat("../" + path); err != nil {
					t.Errorf("%s mounts %v", name, err)
				} else if !info.IsDir() {
					t.Errorf("%s mounts the single file %s, so it would miss a replacement", name, path)
				}
			} else if _, ok := compose.Volumes[from]; !ok {
				t.Errorf("%s mounts volume %s, which is not declared", name, from)
			}
		}
	}
	if len(compose.Services["binlogmq"].DependsOn) != 3 {
		t.Error("binlogmq must wait for all the others")
	}

	configuration, err := os.ReadFile("compose.yaml")
	if err != nil {
		t.Fatal(err)
	}
	env := compose.Services["binlogmq"].Environment
	cfg, err := config.Parse(configuration, func(name string) (string, bool) { v, ok := env[name]; return v, ok })
	if err != nil {
		t.Fatal(err)
	}
	if grace := compose.Services["binlogmq"].StopGrace; grace <= cfg.StopTimeout.Value() {
		t.Errorf("stop_grace_period %v does not cover stop_timeout", grace)
	}
	if s := compose.Services["binlogmq"]; !slices.Contains(s.Volumes, "./deploy:"+s.WorkingDir+"/deploy:ro") {
		t.Errorf("commands do not find config.yaml in the working directory %q", s.WorkingDir)
	}
}

func TestShippedConfigurationsWaitForRecovery(t *testing.T) {
	for _, path := range []string{"compose.yaml", "package/config.yaml", "../config.yaml.example"} {
		cfg, err := config.LoadWithoutSecrets(path)
		if err != nil {
			t.Fatal(err)
		}
		if cfg.OnFailure != config.FailureWait || len(cfg.Warnings()) > 0 {
			t.Errorf("%s: on_failure is %s, with the warnings %v", path, cfg.OnFailure, cfg.Warnings())
		}
	}
}

// The deployment test runs the commands in the Compose file's header.
func TestManualShowsComposesOwnCommands(t *testing.T) {
	page, err := os.ReadFile("../docs/guide/deployment.md")
	if err != nil {
		t.Fatal(err)
	}
	compose, err := os.ReadFile("../docker-compose.yml")
	if err != nil {
		t.Fatal(err)
	}
	commands := 0
	for line := range strings.Lines(string(page)) {
		if !strings.HasPrefix(line, "docker compose ") {
			continue
		}
		commands++
		if !strings.Contains(string(compose), "#   "+line) {
			t.Errorf("the header of docker-compose.yml lacks %s", line)
		}
	}
	if commands == 0 {
		t.Error("the page has no Compose command")
	}
}
