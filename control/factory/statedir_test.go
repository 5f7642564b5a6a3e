package factory

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
)

func TestStateDirectoryNextToTheFile(t *testing.T) {
	for name, c := range map[string]struct {
		here, nextToFile string // a path that exists there
		stops            bool
	}{
		"a first start":            {"", "", false},
		"its own state":            {"", "data/shop@sink-file", true},
		"state of a former name":   {"", "data/mysql@sink-file", true},
		"no state that it can see": {"", "data", true},
		"an empty volume":          {"data", "data", false},
		"state in both":            {"data/shop@sink-file", "data/shop@sink-file", false},
	} {
		t.Run(name, func(t *testing.T) {
			here, home := t.TempDir(), t.TempDir()
			for _, dir := range []string{filepath.Join(here, c.here), filepath.Join(home, c.nextToFile)} {
				if err := os.MkdirAll(dir, 0o700); err != nil {
					t.Fatal(err)
				}
			}
			path := filepath.Join(home, "config.yaml")
			if err := os.WriteFile(path, []byte(`destinations: [{source: "mysql://u@db/shop", sinks: [{file: {path: "-"}}]}]`), 0o600); err != nil {
				t.Fatal(err)
			}
			cfg, err := config.Load(path)
			if err != nil {
				t.Fatal(err)
			}
			t.Chdir(here)
			if err := checkWorkingDirectory(cfg); (errcode.Of(err) == errcode.StateWrongDirectory) != c.stops {
				t.Errorf("got %v", err)
			}
		})
	}
}
