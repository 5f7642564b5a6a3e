package engine_test

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/engine"
)

// No test of this package may import these two.
const (
	awsImport    = `import _ "github.com/binlogmq/binlogmq/engine/awsiam"`
	pulsarImport = `import _ "github.com/binlogmq/binlogmq/engine/pulsarclient"`
)

func TestEngineLinksFewPackages(t *testing.T) {
	const most = 800
	out, err := exec.CommandContext(t.Context(), "go", "list", "-deps", ".").Output()
	if err != nil {
		t.Fatal(err)
	}
	packages := strings.Fields(string(out))
	if len(packages) > most {
		t.Errorf("engine needs %d packages, the limit is %d", len(packages), most)
	}
	for _, heavy := range []string{"k8s.io/", "github.com/aws/", "google.golang.org/grpc", "github.com/apache/pulsar-client-go"} {
		for _, name := range packages {
			if strings.Contains(name, heavy) {
				t.Errorf("engine links %s", name)
				break
			}
		}
	}
}

func TestNewAndCheckNameTheMissingImport(t *testing.T) {
	const (
		password = "password: x"
		iam      = "aws_iam: {}, tls: true"
		stdout   = `file: {path: "-"}`
	)
	for name, c := range map[string]struct{ meta, login, sink, want string }{
		"source": {"", iam, stdout, awsImport},
		"state":  {`mysql: {address: "127.0.0.1:1", user: cdc, database: cdc, ` + iam + "}", password, stdout, awsImport},
		"kafka":  {"", password, `kafka: {brokers: ["127.0.0.1:1"], tls: true, sasl: {aws_iam: {}}}`, awsImport},
		"pulsar": {"", password, `pulsar: {url: "pulsar://127.0.0.1:1", producer: client}`, pulsarImport},
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			if c.meta == "" {
				c.meta = fmt.Sprintf("file: {directory: %q}", filepath.Join(dir, "state"))
			}
			text := fmt.Sprintf(`
meta: {%s}
destinations:
  - name: shop
    source: {address: "127.0.0.1:1", user: cdc, %s}
    tables: [shop.orders]
    sinks: [{%s}]
`, c.meta, c.login, c.sink)
			path := filepath.Join(dir, "config.yaml")
			if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
				t.Fatal(err)
			}
			cfg, err := config.Load(path)
			if err != nil {
				t.Fatal(err)
			}
			if _, err := engine.New(cfg, engine.Options{}); err == nil || !strings.Contains(err.Error(), c.want) {
				t.Fatalf("New returned %v", err)
			}
			found := engine.Check(t.Context(), cfg, engine.Options{})
			if len(found) != 1 || found[0].Severity != engine.SeverityError || !strings.Contains(found[0].Fix, c.want) {
				t.Errorf("Check found %+v", found)
			}
		})
	}
}

func TestReloadNamesTheMissingImport(t *testing.T) {
	script(t, "write check", func(w *world) {
		text, err := os.ReadFile(w.configPath())
		w.must(err)
		text = bytes.Replace(text, []byte("pulsar: {"), []byte("pulsar: { producer: client,"), 1)
		w.must(os.WriteFile(w.configPath(), text, 0o600))
		_, err = w.owner().engine.Reload(w.t.Context(), admin.ReloadRequest{Force: true})
		if err == nil || !strings.Contains(err.Error(), pulsarImport) {
			w.t.Errorf("Reload returned %v", err)
		}
		w.writeConfig()
	})
}
