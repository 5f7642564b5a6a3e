package config

import (
	"cmp"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"strings"

	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/internal/lib/syntax/userfile"
)

// maxFileBytes leaves room for several thousand destinations.
const maxFileBytes = 8 << 20

// origin records where a Config came from. It is read-only after loading.
type origin struct {
	path           string         // absolute
	lines          map[string]int // by key path, for each key in the file
	written        map[string]any // see [Config.Written]
	defaultNames   defaultNames
	warnings       []Warning
	missingSecrets []problem
	refusals       []error
	urlDatabases   map[string]string // by destination; see [Config.ImpliedDatabase]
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
	return load(path, &decoder{env: os.LookupEnv, optionalSecrets: true})
}

// LoadForCheck is like [Load], but also returns a configuration whose only problems are
// [Config.Refusals]. Such a configuration can be checked, but [Config.Resolve] fails, so it cannot run.
func LoadForCheck(path string) (*Config, error) {
	return load(path, &decoder{env: os.LookupEnv, forCheck: true})
}

// Refusals returns the problems that [LoadForCheck] has passed. Each concerns a setting that is
// unsafe or has no effect, such as a listener without a login, and names the line that corrects it.
func (c *Config) Refusals() []error { return c.origin.refusals }

// processSections matches the lines of the top-level keys that lead to a running process.
var processSections = regexp.MustCompile(`(?m)^(?:admin|meta) *:.*(?:\n(?:[ \t#].*)?)*`)

// LoadAdmin reads only the sections admin and meta, so that a tool can reach a running process whose file
// has become invalid. It leaves out what it cannot read: Listen is empty unless the file sets a
// valid address. Secrets may be unset, as with [LoadWithoutSecrets].
func LoadAdmin(path string) (*Config, error) {
	d := &decoder{env: os.LookupEnv, optionalSecrets: true}
	data, err := d.readFile(path)
	if err != nil {
		return nil, err
	}
	c, err := d.decodeFile(data)
	if errcode.Of(err) == errcode.ConfigSyntax {
		var readable []string
		for _, text := range processSections.FindAllString(lineBreaks.Replace(decodeText(data)), -1) {
			section := strings.Split(text, "\n")
			if err := parseLines(section); err != nil {
				section = section[:firstLineWith(err, section)-1]
			}
			readable = append(readable, section...)
		}
		c, err = d.decodeFile([]byte(strings.Join(readable, "\n")))
	}
	if err != nil {
		return nil, err
	}
	c.Admin.Listen = withPort(c.Admin.Listen, adminPort)
	if !d.checkAddress("admin.listen", c.Admin.Listen, true) {
		c.Admin.Listen = ""
	}
	def(&c.Meta.File.Directory, defaultStateDirectory)
	return &Config{Admin: c.Admin, Meta: c.Meta, origin: d.origin}, nil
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
	data, err := d.readFile(path)
	if err != nil {
		return nil, err
	}
	return parse(data, d)
}

func (d *decoder) readFile(path string) ([]byte, error) {
	data, err := userfile.Read(path, maxFileBytes)
	if errcode.Of(err) == errcode.ConfigFileTooLarge {
		return nil, err
	}
	if err == nil {
		d.path, err = filepath.Abs(path)
	}
	if err != nil {
		return nil, errcode.ConfigUnreadable.Errorf("cannot read the configuration: %w", err)
	}
	return data, nil
}

func parse(data []byte, d *decoder) (*Config, error) {
	c, err := d.decodeFile(data)
	if err != nil {
		return nil, err
	}
	return c.finish(&d.report)
}

// decodeFile fails only if it cannot decode the whole file. It records the problems of single keys.
func (d *decoder) decodeFile(data []byte) (*Config, error) {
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
	return c, nil
}
