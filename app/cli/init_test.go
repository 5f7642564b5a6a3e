package cli

import (
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/binlogmq/binlogmq/config"
)

func TestInitWritesWhatWasAsked(t *testing.T) {
	const password = `a$$b${C}"\ #ü`
	const url = "mysql://u:" + password + "@db/shop?ssl-ca=ca.pem"
	for name, c := range map[string]struct {
		answers string
		args    []string
	}{
		"flags":                    {args: []string{url, "--tables", "!cards", "--kafka", "a,b:2", "--format", "MAXWELL", "--snapshot"}},
		"prompts with corrections": {answers: "no-user\n" + url + "\n!cards\nrabbit\n\na,b:2\nxml\nmaxwell\ny\n"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Chdir(t.TempDir())
			if code, out, errs := call(t, c.answers, append([]string{"init", "--no-check"}, c.args...)...); code != 0 || strings.Contains(out+errs, password) {
				t.Fatalf("exit code %d\n%s%s", code, out, errs)
			}
			cfg, err := config.Load("config.yaml")
			if err != nil {
				t.Fatal(err)
			}
			d := cfg.Destinations[0]
			got := fmt.Sprintln(d.Name, d.Source.Address, d.Source.Password.Reveal(), d.Source.TLS.CA, d.Tables, d.Start, d.Sinks[0].Kafka.Brokers, d.Sinks[0].Codec)
			if want := "shop [db:3306] " + password + " ca.pem [shop.* !shop.cards] snapshot [a:9092 b:2] maxwell\n"; got != want {
				t.Errorf("got  %swant %s", got, want)
			}
			if info, err := os.Stat("config.yaml"); err != nil || info.Mode().Perm() != 0o600 {
				t.Errorf("a file with a password must be private: %v, %v", info, err)
			}
		})
	}
}

// runInit writes a configuration without checking it.
func runInit(t *testing.T, path string, flags ...string) (cfg *config.Config, output string) {
	t.Helper()
	code, out, errs := call(t, "", append([]string{"init", "mysql://u@db/shop", "--no-check", "-c", path}, flags...)...)
	cfg, err := config.Load(path)
	if code != 0 || err != nil {
		t.Fatalf("exit code %d, %v\n%s%s", code, err, out, errs)
	}
	return cfg, out + errs
}

func TestInitWritesMaxwellByDefault(t *testing.T) {
	cfg, out := runInit(t, filepath.Join(t.TempDir(), "config.yaml"), "--kafka", "k")
	if codec := cfg.Destinations[0].Sinks[0].Codec; codec != "maxwell" || strings.Contains(out, "--format") {
		t.Errorf("the codec is %s, and init printed:\n%s", codec, out)
	}
}

func TestInitMirror(t *testing.T) {
	t.Chdir(t.TempDir())
	for broker, flags := range map[string]string{"kafka": "--kafka localhost", "pulsar": "--pulsar localhost --pulsar-admin localhost:8080"} {
		cfg, _ := runInit(t, broker+".yaml", strings.Fields("--mirror "+flags)...)
		text, err := os.ReadFile(broker + ".yaml")
		if err != nil {
			t.Fatal(err)
		}
		d := cfg.Destinations[0]
		if s := d.Sinks[0]; !s.Mirror || s.Oversize != "stop" || !strings.Contains(string(text), "stub") {
			t.Errorf("%s: mirror %t, oversize %s, file:\n%s", broker, s.Mirror, s.Oversize, text)
		}
		if s := d.Sinks[0]; fmt.Sprint(d.Start) != "snapshot" || !*s.Tombstones || s.AutoRepair == nil || s.Kafka != nil && s.Kafka.Topics.Configs["cleanup.policy"] != "compact" || s.Pulsar != nil && !s.Pulsar.Topics.Compact {
			t.Errorf("%s: start %v, sink %+v", broker, d.Start, s)
		}
	}
}

func TestInitWritesTheKindOfEachSink(t *testing.T) {
	t.Chdir(t.TempDir())
	for flags, want := range map[string]int{
		"--snapshot --kafka localhost --pulsar localhost --file out": 2,
		"--snapshot --mirror --kafka localhost":                      0,
		"--snapshot":                                                 0,
		"--kafka localhost":                                          0,
	} {
		_, out := runInit(t, "config.yaml", strings.Fields("--force "+flags)...)
		text, err := os.ReadFile("config.yaml")
		if err != nil {
			t.Fatal(err)
		}
		if got := strings.Count(string(text), "mirror: false"); got != want || strings.Contains(out, "use --mirror") != (want > 0) {
			t.Errorf("%s: want %d change logs, got:\n%s\n%s", flags, want, text, out)
		}
	}
}

func TestInitPointsToThePulsarRecipe(t *testing.T) {
	t.Chdir(t.TempDir())
	const pulsar = "--pulsar localhost --pulsar-admin localhost:8080"
	for _, c := range []struct {
		flags string
		want  bool
	}{
		{"--mirror " + pulsar, true},
		{pulsar, false},
		{"--mirror --kafka localhost", false},
	} {
		cfg, _ := runInit(t, "config.yaml", strings.Fields("--force "+c.flags)...)
		var out strings.Builder
		(&app{out: &out}).printNextSteps(cfg, true)
		if strings.Contains(out.String(), "docs/guide/consuming.md#a-pulsar-client") != c.want {
			t.Errorf("%+v printed:\n%s", c, &out)
		}
	}
}

func readToken(t *testing.T, cfg *config.Config) string {
	t.Helper()
	data, err := os.ReadFile(cfg.Admin.TokenFile)
	if err != nil {
		t.Fatal(err)
	}
	return strings.TrimSpace(string(data))
}

func TestInitWritesListenerAndPrivateToken(t *testing.T) {
	t.Chdir(t.TempDir())
	cfg, out := runInit(t, "sub/shop.yaml", "--file", "out.jsonl")
	token := readToken(t, cfg)
	if info, err := os.Stat("sub/shop.admin-token"); err != nil || info.Mode().Perm() != 0o600 || len(token) < 26 {
		t.Errorf("want a private file with a long token: %v, %v", info, err)
	}
	if !strings.HasPrefix(cfg.Admin.Listen, "127.0.0.1:") || cfg.OnFailure != config.FailureWait || len(cfg.Warnings()) > 0 {
		t.Errorf("listen %s, on_failure %s, warnings %v", cfg.Admin.Listen, cfg.OnFailure, cfg.Warnings())
	}
	for _, path := range []string{cfg.Admin.TokenFile, cfg.Meta.File.Directory, cfg.Destinations[0].Sinks[0].File.Path} {
		if !filepath.IsAbs(path) {
			t.Errorf("%s depends on the working directory", path)
		}
	}
	if !strings.Contains(out, "http://"+cfg.Admin.Listen) || !strings.Contains(out, cfg.Admin.TokenFile) || strings.Contains(out, token) {
		t.Errorf("want the dashboard's address and the token's path, but not the token:\n%s", out)
	}

	running, err := net.Listen("tcp", cfg.Admin.Listen)
	if err != nil {
		t.Fatal(err)
	}
	defer running.Close()
	if again, out := runInit(t, "sub/shop.yaml", "--force"); again.Admin != cfg.Admin || readToken(t, again) != token {
		t.Errorf("--force changed the access to the running process: %v\n%s", again.Admin, out)
	}
	if err := os.RemoveAll("sub"); err != nil {
		t.Fatal(err)
	}
	if fresh, _ := runInit(t, "sub/shop.yaml"); fresh.Admin.Listen == cfg.Admin.Listen || readToken(t, fresh) == token {
		t.Errorf("a new configuration has the busy port or the old token: %v", fresh.Admin)
	}
}

func TestInitAdminFlag(t *testing.T) {
	t.Chdir(t.TempDir())
	if cfg, _ := runInit(t, "off.yaml", "--admin", "off"); cfg.Admin != (config.Admin{}) || cfg.OnFailure != config.FailureExit {
		t.Errorf("--admin off: %v, on_failure %s", cfg.Admin, cfg.OnFailure)
	}
	if cfg, out := runInit(t, "all.yaml", "--admin", ":9000"); cfg.Admin.Listen != ":9000" || readToken(t, cfg) == "" || !strings.Contains(out, "http://localhost:9000") {
		t.Errorf("--admin :9000: %v\n%s", cfg.Admin, out)
	}
}

func TestInitRefusesReadableToken(t *testing.T) {
	t.Chdir(t.TempDir())
	cfg, _ := runInit(t, "config.yaml")
	token := readToken(t, cfg)
	if err := os.Chmod(cfg.Admin.TokenFile, 0o644); err != nil {
		t.Fatal(err)
	}
	code, _, errs := call(t, "", "init", "mysql://u@db/shop", "--no-check", "--force")
	if code != 1 || !strings.HasPrefix(errs, "binlogmq: [CLI_FILE_EXISTS]") || readToken(t, cfg) != token {
		t.Errorf("exit code %d: %s", code, errs)
	}
}

func TestInitWritesSettingsForConsumers(t *testing.T) {
	cfg, _ := runInit(t, filepath.Join(t.TempDir(), "config.yaml"), "--format", "avro", "--kafka", "k", "--registry", "http://r:8081", "--pulsar", "p")
	kafka, pulsar := cfg.Destinations[0].Sinks[0], cfg.Destinations[0].Sinks[1]
	if kafka.AvroTypes() != "stable" || kafka.Avro.Registry.URL[0] != "http://r:8081" || pulsar.AvroTypes() != "stable" || pulsar.Pulsar.HoldLimits() == nil {
		t.Errorf("got %+v and %+v", kafka, pulsar)
	}
	for format, want := range map[string]string{"flat": "json", "maxwell": "string", "canal-protobuf": "bytes"} {
		cfg, _ := runInit(t, filepath.Join(t.TempDir(), "config.yaml"), "--format", format, "--pulsar", "p")
		if got := cfg.Destinations[0].Sinks[0].Pulsar.Schema; got != want {
			t.Errorf("%s: the schema is %s, want %s", format, got, want)
		}
	}
}
