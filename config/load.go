package config

import (
	"cmp"
	"os"
	"path/filepath"
	"reflect"

	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/internal/lib/syntax/userfile"
)

// maxFileBytes leaves room for several thousand destinations.
const maxFileBytes = 8 << 20

// origin records where a Config came from. It is read-only after loading.
type origin struct {
	path           string         // absolute
	lines          map[string]int // by key path, for each key in the file
	warnings       []Warning
	missingSecrets []problem
	optionalToken  bool // admin.token is written as ${NAME:-}
}

// Load reads the file, expands ${NAME} from the environment, applies the
// defaults and validates the result. The error lists every problem found.
func Load(path string) (*Config, error) {
	return load(path, &decoder{env: os.LookupEnv})
}

// LoadWithoutSecrets is like [Load], but allows unset environment variables in
// passwords and tokens. It is for tools that connect to only some of the
// configured services. They call [Config.RequireSecrets] for those.
func LoadWithoutSecrets(path string) (*Config, error) {
	return load(path, &decoder{env: os.LookupEnv, report: report{optionalSecrets: true}})
}

// RequireSecrets returns an error if [LoadWithoutSecrets] left a secret unset in
// a section such as "meta" or "destinations[0].source".
func (c *Config) RequireSecrets(section string) error {
	r := report{origin: c.origin}
	for _, p := range c.origin.missingSecrets {
		if within(p.key, section) {
			r.record(p)
		}
	}
	return r.err()
}

// Path returns the absolute path of the file that c was loaded from, or "".
func (c *Config) Path() string { return c.origin.path }

// Parse is like [Load], for a file's content and a custom environment.
func Parse(data []byte, env func(string) (string, bool)) (*Config, error) {
	return parse(data, &decoder{env: env})
}

func load(path string, d *decoder) (*Config, error) {
	data, err := userfile.Read(path, maxFileBytes)
	if errcode.Of(err) == errcode.ConfigFileTooLarge {
		return nil, err
	}
	if err == nil {
		d.path, err = filepath.Abs(path)
	}
	if err != nil {
		return nil, errcode.ConfigUnreadable.Errorf("cannot read the configuration: %w; fix: pass its path with --config (-c), or create one with: binlogmq init", err)
	}
	return parse(data, d)
}

func parse(data []byte, d *decoder) (*Config, error) {
	text := decodeText(data)
	if err := userfile.CheckValues(cmp.Or(d.path, "the configuration"), text); err != nil {
		return nil, err
	}
	d.lines, d.blank = map[string]int{}, map[string]bool{}
	d.budget = min(aliasBudget+len(data), maxBudget)
	root := d.readDocument(data, text)
	if root == nil {
		return nil, d.err()
	}
	c := new(Config)
	d.decode(root, reflect.ValueOf(c).Elem(), "")
	if d.budget < 0 {
		return nil, d.err()
	}
	return c.finish(&d.report)
}
