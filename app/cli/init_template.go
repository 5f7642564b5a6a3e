package cli

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"text/template"

	"github.com/binlogmq/binlogmq/app/recipe"
	"github.com/binlogmq/binlogmq/config"
)

const configTemplate = `# binlogmq configuration. docs/reference/configuration.md describes every key.
destinations:
{{- range .Destinations}}
  - name: {{quote .Name}}
    {{- with .Source}}
    source:
      address: {{list .Address}}
      user: {{quote .User}}
      password: {{if .Password}}{{quote .Password.Reveal}}{{else}}${` + passwordVariable + `:-}{{end}}
      {{- if .DisableTLS}}
      tls: false
      {{- end}}
      {{- with .TLS}}
      tls:
        insecure_skip_verify: {{.InsecureSkipVerify}}
        {{- if .CA}}
        ca: {{quote .CA}}
        {{- end}}
        {{- if .Verify}}
        verify: {{.Verify}}
        {{- end}}
        {{- if .Cert}}
        cert: {{quote .Cert}}
        key: {{quote .Key}}
        {{- end}}
      {{- end}}
    {{- end}}
    {{if .Tables}}tables: {{list .Tables}}{{else}}# tables: ["shop.*"]  # default: all databases, which needs SELECT on *.*{{end}}
    start: {{.Start}}  # "snapshot" also publishes the existing rows; keep it after the first run
    sinks:
      {{- range .Sinks}}
      - name: {{.Name}}
        {{- with .Kafka}}
        kafka:
          brokers: {{list .Brokers}}
          compression: snappy  # a sixth of the traffic and storage, for little CPU; kafkajs needs a snappy codec, or gzip here
        {{- end}}
        {{- with .Pulsar}}
        pulsar:
          url: {{quote .URL}}
          {{- if .AdminURL}}
          admin_url: {{quote .AdminURL}}
          {{- end}}
          {{- if ne .Schema "bytes"}}
          schema: {{.Schema}}  # for typed consumers; others can still read bytes
          {{- end}}
          batching: true  # much faster, but Key_Shared subscriptions get one active consumer per partition
        {{- end}}
        {{- with .File}}
        file:
          path: {{quote .Path}}
        {{- end}}
        codec: {{.Codec}}
        {{- with zoneLine}}
        {{.}}
        {{- end}}
        {{- range targetSettings .}}
        {{.}}
        {{- end}}
        {{- with .Avro.Registry}}
        avro:
          registry:
            url: {{list .URL}}
            {{- if .User}}
            user: {{quote .User}}
            password: {{quote .Password.Reveal}}
            {{- end}}
        {{- end}}
        topic: {{quote .Topic}}
        {{- if .Mirror}}
        mirror: true  # compacted topics that are kept equal to the tables; see docs/guide/mirrors.md
        # auto_repair: {delay: 30s}  # how long a repair waits, so that it covers several changes
        # One change that is too large for its topic stops this sink. To continue instead:
        # oversize: stub  # if a message is too large before compression, its largest values become their length and SHA-256
        {{- else if .DisableAutoRepair}}
        mirror: false  # a change log: cascades and TRUNCATE are only recorded; true keeps a copy right, see docs/guide/mirrors.md
        {{- end}}
      {{- end}}
{{- end}}

# The saved position. Keep this directory on persistent storage.
meta:
  file:
    directory: {{quote .Meta.File.Directory}}
{{- if .Admin.Listen}}

# The dashboard, the API, health checks and metrics.
admin:
  listen: {{quote .Admin.Listen}}
  token_file: {{quote .Admin.TokenFile}}
{{- end}}
`

// writeConfig replaces path atomically. A file with a password is private.
// zoneLine may be empty. It suits all sinks, because they have one format.
func writeConfig(path string, cfg *config.Config, target recipe.Target, zoneLine string) error {
	targetSettings := func(s *config.Sink) []string {
		if target == "" {
			return nil
		}
		return append([]string{fmt.Sprintf(`# What "binlogmq recipe %s" needs:`, target)}, target.MissingSettings(s)...)
	}
	funcs := template.FuncMap{"quote": quoteValue, "list": quoteList, "targetSettings": targetSettings, "zoneLine": func() string { return zoneLine }}
	t := template.Must(template.New("config").Funcs(funcs).Parse(configTemplate))
	if info, err := os.Lstat(path); err == nil && !info.Mode().IsRegular() {
		return errors.New("not a regular file")
	}
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		return err
	}
	f, err := os.CreateTemp(filepath.Dir(path), ".binlogmq-init-*")
	if err != nil {
		return err
	}
	defer os.Remove(f.Name())
	if !hasPassword(cfg) {
		err = f.Chmod(0o644)
	}
	if err := errors.Join(err, t.Execute(f, cfg), f.Close()); err != nil {
		return err
	}
	return os.Rename(f.Name(), path)
}

func hasPassword(cfg *config.Config) bool {
	d := &cfg.Destinations[0]
	return d.Source.Password != "" || slices.ContainsFunc(d.Sinks, func(s config.Sink) bool { return s.Avro.Registry != nil && s.Avro.Registry.Password != "" })
}

// quoteValue returns a YAML string that variable expansion restores to text.
func quoteValue(text string) string {
	if strings.Contains(text, "$$") || strings.Contains(text, "${") {
		text = strings.ReplaceAll(text, "$", "$$")
	}
	return strconv.Quote(text)
}

func quoteList(items []string) string {
	quoted := make([]string, len(items))
	for i, item := range items {
		quoted[i] = quoteValue(item)
	}
	return "[" + strings.Join(quoted, ", ") + "]"
}
