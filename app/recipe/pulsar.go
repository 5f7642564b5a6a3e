package recipe

import (
	"fmt"
	"hash/crc32"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/binlogmq/binlogmq/bridge/transform"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/defaults"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/internal/lib/syntax/pgname"
)

// pulsarPostgres stands for Postgres in [Limits], if Pulsar's JDBC sink writes the copy.
const pulsarPostgres Target = "postgres on Pulsar"

// pulsarTypes replaces PostgreSQL's types where flat values differ from Debezium's.
var pulsarTypes = map[string]string{"BIT(1)": "bigint", "TIME(n)": "interval", "Geometry": "text"}

func (w *writer) onPulsar() bool { return w.Sink.Pulsar != nil }

// fitToPulsar completes a table for Pulsar's JDBC sink, or returns why that cannot copy it.
func (t *table) fitToPulsar() error {
	for _, c := range t.Columns {
		if len(pgname.Bare(c.Name)) > maxNameBytes {
			return errcode.Errorf("the name of column %q is too long for PostgreSQL", c.Name).WithFix("rename or exclude the column")
		}
		if c.OnlyInKey && t.hasValue(c.Name) {
			return errcode.Errorf("key column %q differs in keys and values, and the sink would merge rows", c.Name).
				WithFix("hash it instead of masking it, or remove flat.booleans")
		}
	}
	if len(t.Columns) == len(t.Key) { // an upsert needs a column to set
		t.Columns = append(t.Columns, &column{Name: "__unused", Type: "boolean", source: new(event.Column)})
	}
	return nil
}

func (t *table) hasValue(name string) bool {
	return slices.ContainsFunc(t.sources, func(s *Source) bool { return transform.FindColumn(s.Layout.Value, name) >= 0 })
}

func (w *writer) warnAboutPulsar() {
	w.warnings.add("run the SQL of --sync first, because the sinks create no tables")
	w.warnings.add("a sink that starts late, after pulsar.hold has ended, lacks the older rows, and a new column stays NULL in them; " +
		"after this script, run this, with --tables to limit it: " + errcode.Command("snapshot start", "", "--destination", w.Destination, "--sink", w.Sink.Name))
}

// PulsarColumns lists the key columns, or the others.
func (t *table) PulsarColumns(inKey bool) string {
	var names []string
	for _, c := range t.Columns {
		if c.inKey == inKey {
			names = append(names, pgname.Bare(c.Name))
		}
	}
	return strings.Join(names, ",")
}

var notInSinkName = regexp.MustCompile(`[^a-z0-9]+`)

// PulsarSinkFlags names a table's sink, in its topic's namespace. The name is short enough for a Kubernetes job.
func (t *table) PulsarSinkFlags() string {
	parent := path.Dir(strings.TrimPrefix(t.Topic, "persistent://"))
	if parent == "." {
		parent = defaults.PulsarNamespace
	}
	tenant, namespace, _ := strings.Cut(parent, "/")
	return fmt.Sprintf(`--tenant %s --namespace %s --name "$copy-%.16s-%08x"`, errcode.ShellWord(tenant), errcode.ShellWord(namespace),
		notInSinkName.ReplaceAllString(t.Name, "-"), crc32.ChecksumIEEE([]byte(t.Topic)))
}
