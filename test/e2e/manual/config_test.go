//go:build integration && linux

package manual

import (
	"maps"
	"slices"
	"strings"

	"gopkg.in/yaml.v3"

	"github.com/binlogmq/binlogmq/config"
)

type section = map[string]any

func (r *reader) decode(text string) (keys section) {
	must(r.t, yaml.Unmarshal([]byte(text), &keys))
	return keys
}

func (r *reader) encode(keys section) string {
	text, err := yaml.Marshal(keys)
	must(r.t, err)
	return string(text)
}

func (r *reader) validated(text string) *config.Config {
	cfg, err := config.Parse([]byte(text), func(name string) (string, bool) {
		if name == "ADDRESS" {
			return r.admin, true
		}
		return "a-secret-from-the-environment", true
	})
	must(r.t, err)
	return cfg
}

func (r *reader) configText() string { return read(r.t, r.dir, "config.yaml") }

func (r *reader) configure(block string) { r.save("config.yaml", r.edited(block)) }

// edited returns the configuration with the keys of a YAML block. It must be valid.
func (r *reader) edited(block string) string {
	file := r.decode(r.configText())
	destination := file["destinations"].([]any)[0].(section)
	var content any
	must(r.t, yaml.Unmarshal([]byte(r.actual.Replace(block)), &content))
	keys, _ := content.(section)
	items, _ := content.([]any)
	switch place, _, _ := strings.Cut(block, "\n"); place {
	case "# at the end of the pipelines":
		file["destinations"] = append(file["destinations"].([]any), items...)
	case "# at the end of the sinks":
		destination["sinks"] = append(destination["sinks"].([]any), items...)
	case "destinations:":
		file = keys
	case "# at the top level":
		maps.Copy(file, keys)
	case "# in the pipeline":
		maps.Copy(destination, keys)
	case "# in the sink":
		maps.Copy(destination["sinks"].([]any)[0].(section), keys)
	case "# config.yaml":
		if !includes(file, keys) {
			r.t.Fatalf("the page shows other settings than the file:\n%s", r.configText())
		}
	default:
		r.t.Fatalf("the first line must say where the keys go: %s", place)
	}
	text := r.encode(file)
	r.validated(text)
	return text
}

func includes(whole, part any) bool {
	switch part := part.(type) {
	case section:
		keys, _ := whole.(section)
		for key, value := range part {
			if !includes(keys[key], value) {
				return false
			}
		}
		return true
	case []any:
		items, _ := whole.([]any)
		return slices.EqualFunc(items, part, includes)
	}
	return whole == part
}

// reserveAdminAddress replaces a port that another test could take before the pipeline starts.
func (r *reader) reserveAdminAddress() {
	file := r.decode(r.configText())
	file["admin"].(section)["listen"] = r.admin
	r.save("config.yaml", r.encode(file))
}
