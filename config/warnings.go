package config

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/binlogmq/binlogmq/internal/lib/encoding/envelope"
	"github.com/binlogmq/binlogmq/internal/lib/syntax/headername"
	"github.com/binlogmq/binlogmq/internal/lib/tablefilter"
)

// Warning describes a setting that is valid but probably not what was meant.
type Warning struct {
	Line    int    // in the file; 0 if unknown
	Key     string // for example destinations[0].tables
	Message string // constant text, suitable as a log message
	Hint    string // the effect, and how to fix it
}

// String formats the warning as one line.
func (w Warning) String() string { return location("", w.Line, w.Key) + w.Message + "; " + w.Hint }

// Warnings returns the warnings about a resolved configuration, in file order.
func (c *Config) Warnings() []Warning {
	r := c.newReport()
	for i := range c.Destinations {
		d, key := &c.Destinations[i], indexKey("destinations", i)
		r.warnTables(key+".tables", d.Tables)
		r.warnTables(key+".snapshot.tables", d.Snapshot.Tables)
		if t, err := time.Parse(time.RFC3339, d.Start); err == nil && t.After(time.Now()) {
			r.warn(key+".start", "start time is in the future", "a first start does not wait, but begins at the end of the binlog; check the date and time zone")
		}
		for j := range d.Sinks {
			r.warnSink(indexKey(key+".sinks", j), &d.Sinks[j])
		}
	}
	if c.OnFailure == FailureWait && c.Admin.Listen == "" && c.Meta.Shared() {
		r.warn("on_failure", "on_failure: wait without an admin listener", "a failed process stays up, but probes, status and recover cannot reach it; set admin.listen")
	}
	if strings.HasPrefix(c.Meta.File.Directory, "~") {
		r.warn("meta.file.directory", "~ is not expanded", "the path is relative to the working directory; write ${HOME} or an absolute path, and move any existing state there")
	}
	slices.SortStableFunc(r.warnings, func(a, b Warning) int { return cmp.Compare(a.Line, b.Line) })
	return r.warnings
}

var strayCharacters = regexp.MustCompile("[`'\"%,]|^!\\s|\\s\\.|\\.\\s")

func (r *report) warnTables(key string, patterns []string) {
	if index, err := undoneExclusion(patterns, tablefilter.InSomeDatabase); err != nil {
		r.warn(indexKey(key, index), "a later pattern undoes an exclusion in some databases", err.Error())
	}
	for i, p := range patterns {
		if strayCharacters.MatchString(strings.TrimSpace(p)) {
			r.warn(indexKey(key, i), "table pattern probably matches nothing", fmt.Sprintf(
				`spaces, quotes, backticks, commas and %% in %q count as part of the name; write "schema.table", with * as the wildcard`, p))
		}
	}
}

func (r *report) warnSink(key string, s *Sink) {
	r.warnTables(key+".tables", tablefilter.AsWritten(s.Tables))
	r.warnHeaders(key, s)
	if s.Mirror {
		r.warnMirror(key, s)
	}
	unused := func(name, requirement string) {
		if r.lines[childKey(key, name)] != 0 {
			r.warn(childKey(key, name), "setting is ignored", "it requires "+requirement+"; set that or remove the key")
		}
	}
	for _, codec := range []string{"canal-json", "canal-protobuf", "maxwell", "debezium", "flat", "avro"} {
		if s.Codec != codec && (codec != "debezium" || !s.FollowsDebezium()) {
			unused(strings.ReplaceAll(codec, "-", "_"), "codec: "+codec)
		}
	}
	if d := &s.Debezium; d.TimestampDefaults && (s.Codec == "avro" || d.Schemas != nil && !*d.Schemas) {
		r.warn(key+".debezium.timestamp_defaults", "setting is ignored", "it requires codec: debezium with schemas.enable; set that or remove the key")
	}
	if p := s.Pulsar; p != nil && p.Producer == "client" && p.Compression == "zlib" {
		r.warn(key+".pulsar.producer", "producer: client is not used with zlib",
			"Python consumers would discard its deletes, so the sink uses producer: wire; remove the key, or choose another compression")
	}
	if s.File != nil && s.File.ValuesOnly {
		unused("extra_headers", "file.values_only: false")
	}
	if s.DDLTopic == "" && s.DDL == "all" {
		unused("ddl", "ddl_topic")
	}
	if s.Definitions != nil && *s.Definitions && !s.supportsDefinitions() {
		unused("ddl_definitions", "ddl_topic and the codec maxwell, debezium or avro")
	}
}

// warnHeaders reports the user's headers that have the name of one of binlogmq's.
func (r *report) warnHeaders(key string, s *Sink) {
	check := func(key, name string) {
		if slices.Contains(headername.Discouraged, name) {
			r.warn(key, "header name is also used by binlogmq", "consumers and recovery may mistake "+show(name)+" for binlogmq's own header; choose another name")
		}
	}
	for i, o := range s.Outbox {
		for j, f := range o.Fields {
			if f.Placement == "header" {
				check(fmt.Sprintf("%s.outbox[%d].fields[%d].name", key, i, j), f.Name)
			}
		}
	}
	if u := s.Debezium.Unwrap; u != nil && u.HeaderPrefix != nil {
		fields, _ := envelope.ParseAll(u.Headers, *u.HeaderPrefix) // checkFormat reports the error
		for _, f := range fields {
			check(key+".debezium.unwrap.add.headers", f.Name)
		}
	}
}
