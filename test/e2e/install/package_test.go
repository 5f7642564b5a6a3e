//go:build integration

package install

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/binlogmq/binlogmq/test/testenv"
	"github.com/binlogmq/binlogmq/test/testenv/packages"
)

const licensedModule = "Module: github.com/apache/pulsar-client-go v"

func onlyFile(t *testing.T, pattern string) string {
	t.Helper()
	paths, err := filepath.Glob(pattern)
	if err != nil || len(paths) != 1 {
		t.Fatalf("%s matches %v, %v", pattern, paths, err)
	}
	return paths[0]
}

// TestDeb unpacks the package into a directory, so that the host stays
// unchanged, and runs the unit's commands with the packaged configuration.
func TestDeb(t *testing.T) {
	testenv.FullOnly(t)
	dist, root, j := packages.Build(t), t.TempDir(), newJob(t)
	run(t, dist, "sha256sum", "--check", "checksums.txt")
	onlyFile(t, dist+"/*.rpm")
	run(t, dist, "tar", "-tf", onlyFile(t, dist+"/*.tar.gz"), "binlogmq", "completions/binlogmq.zsh", "docs/guide/deployment.md")
	licenses := run(t, dist, "tar", "-xOf", onlyFile(t, dist+"/*.tar.gz"), "THIRD_PARTY_LICENSES")
	if !strings.Contains(licenses, licensedModule) {
		t.Errorf("the archive's THIRD_PARTY_LICENSES lacks %q", licensedModule)
	}
	run(t, dist, "dpkg-deb", "--raw-extract", onlyFile(t, dist+"/*.deb"), root)
	for path, want := range map[string]string{
		"DEBIAN/conffiles": "/etc/binlogmq/config.yaml",
		"DEBIAN/postinst":  "useradd",
		"usr/share/bash-completion/completions/binlogmq":    "__start_binlogmq",
		"usr/share/zsh/vendor-completions/_binlogmq":        "#compdef binlogmq",
		"usr/share/fish/vendor_completions.d/binlogmq.fish": "complete -c binlogmq",
		"usr/share/doc/binlogmq/docs/guide/deployment.md":   "systemctl",
		"usr/share/doc/binlogmq/THIRD_PARTY_LICENSES":       licensedModule,
	} {
		if !strings.Contains(readFile(t, filepath.Join(root, path)), want) {
			t.Errorf("%s lacks %q", path, want)
		}
	}

	relocate := strings.NewReplacer("/etc/", root+"/etc/", "/var/", root+"/var/", "/usr/", root+"/usr/",
		"127.0.0.1:3306", j.db.Addr, "127.0.0.1:9092", j.broker, "127.0.0.1:8088", j.admin, "shop", j.schema, "user: binlogmq", "user: "+j.db.ReplUser)
	unit := root + "/usr/lib/systemd/system/binlogmq.service"
	for _, path := range []string{unit, root + "/etc/binlogmq/config.yaml"} {
		writeFile(t, path, relocate.Replace(readFile(t, path)))
	}
	writeFile(t, root+"/etc/binlogmq/mysql-password", j.db.ReplPassword+"\n")
	if !strings.Contains(readFile(t, root+"/DEBIAN/postinst"), "/etc/binlogmq/admin-token") {
		t.Error("the installation does not generate the admin token")
	}
	writeFile(t, root+"/etc/binlogmq/admin-token", "generated")
	run(t, root, "systemd-analyze", "verify", "--recursive-errors=no", unit)
	run(t, root, "systemd-analyze", "security", "--offline=true", "--threshold=20", unit)

	setting := func(name string) []string {
		return strings.Fields(regexp.MustCompile("(?m)^" + name + "=(.*)").FindStringSubmatch(readFile(t, unit))[1])
	}
	dir := setting("WorkingDirectory")[0]
	must(t, os.MkdirAll(dir, 0o700))
	service := start(t, dir, setting("ExecStart")...)
	j.stream(service)
	run(t, dir, setting("ExecReload")...)
	service.stop()
}

// TestGoInstall installs the last commit as a module, from a local git URL.
func TestGoInstall(t *testing.T) {
	testenv.FullOnly(t)
	dir, j := t.TempDir(), newJob(t)
	module := strings.TrimSpace(run(t, checkout, "go", "list", "-m"))
	commit := strings.TrimSpace(run(t, checkout, "git", "rev-parse", "HEAD"))
	run(t, checkout, "git", "clone", "--bare", ".", dir+"/repository")
	run(t, dir+"/repository", "git", "update-ref", "refs/heads/install", commit) // HEAD may be detached
	run(t, dir, "env", "GOBIN="+dir, "GOPRIVATE="+filepath.Dir(module), "GIT_ALLOW_PROTOCOL=file", "GIT_CONFIG_COUNT=1",
		"GIT_CONFIG_KEY_0=url.file://"+dir+"/repository.insteadOf", "GIT_CONFIG_VALUE_0=https://"+module,
		"go", "install", module+"/cmd/binlogmq@"+commit)
	binary := dir + "/binlogmq"
	recipe := run(t, checkout, "make", "--dry-run", "build", "DIRTY=")
	if version := strings.Fields(run(t, dir, binary, "version"))[1]; !strings.Contains(recipe, "main.version="+version+"'") {
		t.Errorf("the version is %s, but make runs %s", version, recipe)
	}
	run(t, dir, binary, "init", "mysql://"+j.db.ReplUser+":"+j.db.ReplPassword+"@"+j.db.Addr+"/"+j.schema, "--kafka", j.broker, "--admin", j.admin)
	process := start(t, dir, binary, "run")
	j.stream(process)
	process.stop()
}
