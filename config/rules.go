package config

import (
	"cmp"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/binlogmq/binlogmq/internal/lib/syntax/topicname"
	"github.com/binlogmq/binlogmq/internal/lib/tablefilter"
)

// ColumnRule removes, obscures, renames or computes columns in a sink's messages.
type ColumnRule struct {
	// A table pattern.
	// Required.
	Table string `yaml:"table"`
	// Publish only these columns. Column names ignore case and may contain `*` and `?`.
	Include []string `yaml:"include"`
	// Remove these columns.
	Exclude []string `yaml:"exclude"`
	// Replace these text columns with asterisks, even if they are NULL.
	Mask []string `yaml:"mask"`
	// Replace these text, binary or integer columns with a hexadecimal hash.
	Hash []string `yaml:"hash"`
	// Maximum lengths in characters or bytes, such as `{bio: 100}`.
	Truncate map[string]int `yaml:"truncate"`
	// [Published names](../guide/rules.md#rename-or-compute-a-column).
	Rename map[string]string `yaml:"rename" json:",omitzero"`
	// [Columns to add or replace](../guide/rules.md#rename-or-compute-a-column), each with a CEL expression.
	Compute map[string]string `yaml:"compute" json:",omitzero"`
	// Publish these [generated](../guide/rules.md#generated-columns) or computed columns although they read a hidden
	// one, or although [other sinks hide them](../guide/rules.md#added-sinks).
	Keep []string `yaml:"keep" json:",omitzero"`
	// Allow named columns, or [the table](../guide/rules.md#rules-that-match-no-table), to be missing. A misspelled name then
	// protects nothing.
	IfExists bool `yaml:"if_exists"`
	// `false` releases the table from [inherited rules](../guide/rules.md#renames-and-copies). With wildcards, it also
	// covers future tables.
	// Default: `true`.
	Inherit *bool `yaml:"inherit" empty:"error"` // nil means true
	// Keep the original values in message keys, as Debezium does.
	ClearKey bool `yaml:"clear_key"`
	// Number of asterisks.
	MaskLength *int `yaml:"mask_length" default:"8"`
	// Count UTF-16 units, as Debezium does.
	TruncateUTF16 bool `yaml:"truncate_utf16"`
	// The HMAC key, or Debezium's salt. `hash` requires it, unless `hash_format` is `plain`.
	HashSecret Secret `yaml:"hash_secret"`
	// A file with `hash_secret`.
	HashSecretFile string `yaml:"hash_secret_file" effect:"local"` // resolving moves its content to HashSecret
	// How the secret and the value are combined. `plain` uses no secret, so anyone can test guesses against the
	// hashes.
	HashFormat string `yaml:"hash_format" enum:"hmac,debezium,debezium_v2,plain" default:"hmac"`
	// The hash function.
	HashAlgorithm string `yaml:"hash_algorithm" enum:"sha-256,sha-224,sha-384,sha-512,sha-1,md5" default:"sha-256"`

	// Resolving turns the format plain into hmac without a secret, which is how stored
	// settings and digests describe it.
	plain bool
}

// ColumnSelection removes columns from a destination, before any sink or client sees them.
type ColumnSelection struct {
	// One `schema.table` pattern.
	// Required.
	Table string `yaml:"table"`
	// Capture only these columns. Column names ignore case and may contain `*` and `?`.
	Include []string `yaml:"include"`
	// Do not capture these columns.
	Exclude []string `yaml:"exclude"`
	// Capture these [generated columns](../guide/rules.md#generated-columns), although they are computed from a removed column.
	Keep []string `yaml:"keep" json:",omitzero"`
	// Allow named columns, or [the table](../guide/rules.md#rules-that-match-no-table), to be missing. A misspelled name then
	// protects nothing.
	IfExists bool `yaml:"if_exists"`
	// `false` releases the table from [inherited rules](../guide/rules.md#renames-and-copies). With wildcards, it also
	// covers future tables.
	// Default: `true`.
	Inherit *bool `yaml:"inherit" empty:"error"` // nil means true
}

// Route overrides the topic of some tables.
type Route struct {
	// A table pattern. Set exactly one of `table`, `regex` and `topic_regex`.
	Table string `yaml:"table"`
	// An RE2 expression that matches all of `schema.table`.
	Regex string `yaml:"regex"`
	// An RE2 expression that matches all of the default topic, without a Pulsar namespace.
	TopicRegex string `yaml:"topic_regex"`
	// A topic template. `$0` to `$9` insert groups of the expression.
	// Required.
	Topic string `yaml:"topic"`
	// Convert inserted schema and table names and groups to lower case.
	Lowercase bool `yaml:"lowercase"`
	// Add `key_field` to message keys. Setting `key_field` or `key_value` also enables it.
	// Default: true if the route can merge tables, except for maxwell.
	UniqueKeys *bool `yaml:"unique_keys" empty:"error"`
	// Name of the added key field.
	// Default: `__source`; Debezium's name for debezium and avro.
	KeyField string `yaml:"key_field"`
	// Template of its value. `{topic}` is the default topic.
	// Default: `{destination}.{schema}.{table}`; `{topic}` for debezium and avro.
	KeyValue string `yaml:"key_value"`
	// Takes the groups of `key_value` from the default topic. Without a match, the value is that topic.
	KeyRegex string `yaml:"key_regex"`
	// Name Debezium schemas after the new topic. With avro and one subject per topic, `unique_keys` implies it.
	RenameSchemas bool `yaml:"rename_schemas"`
}

// PartitionRule chooses the partitions of some tables.
type PartitionRule struct {
	// A table pattern.
	// Default: all tables.
	Table string `yaml:"table"`
	// What selects the partition.
	// Default: `key`, unless `columns` or `partition` is set.
	By string `yaml:"by" enum:"key,columns,table,database,fixed"`
	// The columns for `by: columns`.
	Columns []string `yaml:"columns"`
	// Used if the table has none of the columns, or all are NULL or empty.
	Fallback string `yaml:"fallback" enum:"key,table,database"`
	// The hash function. `collation` gives [equal keys](../guide/rules.md#keys-that-differ-only-in-case) one partition.
	// `collation_if_text` does too, and keeps the default for keys without text.
	Hash string `yaml:"hash" enum:"murmur2,collation,collation_if_text,maxwell,maxwell_murmur3,canal,canal_no_database" default:"murmur2"`
	// The partition for `by: fixed`.
	// Default: `0`.
	Partition *int32 `yaml:"partition"`
	// Use only this many of the topic's partitions.
	// Default: all.
	Partitions int32 `yaml:"partitions"`
}

// FilterRule selects the changes that a sink publishes.
type FilterRule struct {
	// A table pattern.
	// Default: all tables.
	Table string `yaml:"table"`
	// Operations that are not published.
	Skip []string `yaml:"skip" enum:"insert,update,delete,snapshot"`
	// A CEL condition that rows must meet. It does not limit `skip`.
	Where string `yaml:"where"`

	// Stored hashes cover the JSON of this type, so later fields are omitted when unused.

	// A CEL condition that limits `skip` to the rows that meet it.
	// Default: all rows.
	SkipWhere string `yaml:"skip_where" json:",omitzero"`
	// Ignore a condition for [tables that never had its columns](../guide/rules.md#conditions), and allow the
	// table to be missing. A misspelled name then filters nothing.
	IfExists bool `yaml:"if_exists" json:",omitzero"`
	// `false` releases the table from [inherited filters](../guide/rules.md#renames-and-copies). With wildcards, it
	// also covers future tables.
	// Default: `true`.
	Inherit *bool `yaml:"inherit" json:",omitzero" empty:"error"`
}

// Line returns the line of a key such as destinations[0].tables, or of its
// nearest parent in the file. It returns 0 for a Config that was built in code.
func (c *Config) Line(key string) int { return c.newReport().line(key) }

// Hides reports whether the rule removes or obscures columns.
func (c *ColumnRule) Hides() bool {
	return len(c.Include)+len(c.Exclude)+len(c.Mask)+len(c.Hash)+len(c.Truncate) > 0
}

// Changes reports whether the rule hides, renames or computes columns.
func (c *ColumnRule) Changes() bool { return c.Hides() || len(c.Rename)+len(c.Compute) > 0 }

func (s *Sink) setRuleDefaults() {
	for i := range s.Outbox {
		s.Outbox[i].setDefaults()
	}
	for i := range s.Columns {
		c := &s.Columns[i]
		if c.HashFormat == "plain" {
			c.HashFormat = "hmac"
			c.plain = true
		}
	}
	selections := selectionsByTopic(s.Routes)
	for i := range s.Routes {
		r := &s.Routes[i]
		// Maxwell's keys name the table already.
		def(&r.UniqueKeys, new(r.KeyField != "" || r.KeyValue != "" || s.Codec != "maxwell" && r.mergesTables(selections[r.Topic])))
		if s.FollowsDebezium() {
			def(&r.KeyField, debeziumKeyField)
			def(&r.KeyValue, "{topic}")
		}
		def(&r.KeyField, sourceKeyField)
		def(&r.KeyValue, sourceKeyValue)
	}
	for i := range s.Partitioning {
		p := &s.Partitioning[i]
		if len(p.Columns) > 0 {
			def(&p.By, "columns")
		} else if p.Partition != nil {
			def(&p.By, "fixed")
		}
		def(&p.By, "key")
	}
}

// selection summarizes the table patterns of the routes to one topic.
type selection struct {
	schema, table           string // of the first route
	manySchemas, manyTables bool   // a later route has another
}

func selectionsByTopic(routes []Route) map[string]selection {
	all := map[string]selection{}
	for _, r := range routes {
		schema, table, _ := strings.Cut(tablefilter.WithoutFlag(r.Table), ".")
		s, seen := all[r.Topic]
		if !seen {
			s.schema, s.table = schema, table
		}
		s.manySchemas, s.manyTables = s.manySchemas || schema != s.schema, s.manyTables || table != s.table
		all[r.Topic] = s
	}
	return all
}

// mergesTables reports whether the route may give several tables one topic. Only
// the configuration decides, so that keys do not change when a table is created.
func (r *Route) mergesTables(sameTopic selection) bool {
	schema, table, _ := strings.Cut(cmp.Or(tablefilter.WithoutFlag(r.Table), "*.*"), ".")
	manySchemas := sameTopic.manySchemas || strings.ContainsAny(schema, "*?")
	manyTables := sameTopic.manyTables || strings.ContainsAny(table, "*?")
	return manySchemas && !strings.Contains(r.Topic, "{schema}") || manyTables && !strings.Contains(r.Topic, "{table}")
}

func (r *report) checkRules(key string, s *Sink) {
	for i := range s.Columns {
		r.checkColumnRule(indexKey(key+".columns", i), &s.Columns[i])
	}
	for i := range s.Routes {
		route, key := &s.Routes[i], indexKey(key+".routes", i)
		r.checkRoute(key, route)
		r.require(route.Topic == "" || route.Topic != s.DeadLetter, key+".topic", "must differ from dead_letter_topic")
	}
	for i := range s.Partitioning {
		r.checkPartitionRule(indexKey(key+".partitioning", i), &s.Partitioning[i])
	}
	for i := range s.Outbox {
		r.checkOutbox(indexKey(key+".outbox", i), &s.Outbox[i], *s.Headers)
	}
	for i, f := range s.Filters {
		key := indexKey(key+".filters", i)
		r.checkRuleTable(key, f.Table)
		releases := r.checkRelease(key, f.Table, f.Inherit)
		r.require(len(f.Skip) > 0 || f.Where != "" || releases, key, "skip or where is required")
		r.require(f.Where != "" || r.lines[key+".where"] == 0, key+".where", "must not be empty")
		r.require(f.SkipWhere != "" || r.lines[key+".skip_where"] == 0, key+".skip_where", "must not be empty")
		r.require(f.SkipWhere == "" || len(f.Skip) > 0, key+".skip_where", "requires skip").withFix("list the operations, as in skip: [delete]")
		r.require(!f.IfExists || f.Where != "" || f.SkipWhere != "", key+".if_exists", "requires where or skip_where")
	}
}

// checkRuleTable is stricter than checkTables: a rule that matches nothing protects nothing.
func (r *report) checkRuleTable(rule, pattern string) {
	if pattern == "" {
		return
	}
	r.checkTables(rule+".table", []string{pattern})
	r.require(!strings.HasPrefix(strings.TrimSpace(pattern), "!") && !strayCharacters.MatchString(pattern), rule+".table",
		"expected one schema.table pattern, with * or ? as wildcards and without !, quotes or commas")
}

// checkColumnSelection checks what the column rules of destinations and sinks share.
// A rule without effect gets the problem noEffect, unless it has inherit: false.
func (r *report) checkColumnSelection(key string, c *ColumnSelection, transforms bool, noEffect string) {
	r.require(c.Table != "", key+".table", "required")
	r.checkRuleTable(key, c.Table)
	releases := r.checkRelease(key, c.Table, c.Inherit)
	r.require(releases || transforms || len(c.Include)+len(c.Exclude)+len(c.Keep) > 0, key, "%s", noEffect)
	r.require(len(c.Include) > 0 || r.lines[key+".include"] == 0, key+".include", "at least one column is required")
}

// checkRelease reports whether a rule has inherit: false.
func (r *report) checkRelease(rule, pattern string, inherit *bool) bool {
	releases := inherit != nil && !*inherit
	r.require(!releases || pattern != "", rule+".inherit", "false needs a table").withFix("add a name or a pattern as table")
	return releases
}

func (r *report) checkColumnRule(key string, c *ColumnRule) {
	selection := &ColumnSelection{Table: c.Table, Include: c.Include, Exclude: c.Exclude, Keep: c.Keep, Inherit: c.Inherit}
	r.checkColumnSelection(key, selection, c.Changes(), "one of include, exclude, mask, hash, truncate, rename, compute and keep is required")
	r.checkPublished(key+".rename", c.Rename)
	r.checkPublished(key+".compute", c.Compute)
	r.require(*c.MaskLength >= 0 && *c.MaskLength <= 4096, key+".mask_length", "must be between 0 and 4096")
	r.checkHashSecret(key, c)
	truncated := slices.Sorted(maps.Keys(c.Truncate))
	for _, name := range truncated {
		r.require(c.Truncate[name] >= 0, childKey(key+".truncate", name), "must not be negative")
	}
	seen := map[string]bool{}
	for _, name := range slices.Concat(c.Exclude, c.Mask, c.Hash, truncated, c.Keep) {
		r.require(!seen[strings.ToLower(name)], key, "column %s is named twice", show(name)).withFix("choose one of exclude, mask, hash, truncate and keep")
		seen[strings.ToLower(name)] = true
	}
}

// checkPublished checks the entries of rename or compute.
func (r *report) checkPublished(key string, entries map[string]string) {
	for _, name := range slices.Sorted(maps.Keys(entries)) {
		r.require(name != "" && !strings.ContainsAny(name, "*?"), key, "%s is not the name of one column", show(name)).withFix("write it without wildcards")
		r.require(strings.TrimSpace(entries[name]) != "", childKey(key, name), "must not be empty")
	}
}

func (r *report) checkHashSecret(key string, c *ColumnRule) {
	hasSecret := c.HashSecret != "" || c.HashSecretFile != ""
	switch {
	case c.HashSecret == "" && r.lines[key+".hash_secret"] != 0:
		r.invalid(key+".hash_secret", "is empty").withFix("set it to the output of: openssl rand -hex 32")
	case c.plain:
		r.require(!hasSecret, key+".hash_format", "plain uses no secret").withFix("remove hash_format to use the secret")
	case hasSecret || len(c.Hash) == 0:
	case c.HashFormat == "hmac":
		r.refuse(key+".hash", "anyone can test guesses against hashes without a secret").
			withFix("set hash_secret or hash_secret_file, or to keep such hashes, add hash_format: plain")
	default:
		r.refuse(key+".hash", "Debezium's hashes need its salt").withFix("set hash_secret or hash_secret_file")
	}
}

func (r *report) checkRoute(key string, route *Route) {
	r.require(countSet(route.Table != "", route.Regex != "", route.TopicRegex != "") == 1, key, "exactly one of table, regex and topic_regex is required")
	r.checkRuleTable(key, route.Table)
	r.require(route.Topic != "", key+".topic", "required")
	r.checkTemplate(key+".topic", route.Topic, topicname.OfTable)
	r.checkTemplate(key+".key_value", route.KeyValue, append([]string{"topic"}, topicname.OfTable...))
	valid := true
	compile := func(field, text string) *regexp.Regexp {
		regex, err := topicname.Regex(text)
		r.require(err == nil, key+field, "%v", err).withFix("use RE2 syntax, which has no lookaround or backreferences")
		valid = valid && err == nil
		return regex
	}
	checkGroups := func(field, template string, regex *regexp.Regexp) {
		missing := topicname.MissingGroup(template, regex)
		r.require(missing == "" || !valid, key+field, "%s refers to no group", missing).withFix("add parentheses to the route's regex")
	}
	regex := cmp.Or(compile(".regex", route.Regex), compile(".topic_regex", route.TopicRegex))
	checkGroups(".topic", route.Topic, regex)
	checkGroups(".key_value", route.KeyValue, cmp.Or(compile(".key_regex", route.KeyRegex), regex))
}

func (r *report) checkPartitionRule(key string, p *PartitionRule) {
	r.checkRuleTable(key, p.Table)
	r.require((p.By == "columns") == (len(p.Columns) > 0), key+".columns", "columns and by: columns must be set together")
	r.require(p.By == "columns" || p.Fallback == "", key+".fallback", "requires by: columns")
	r.require(p.Partition == nil || p.By == "fixed", key+".partition", "requires by: fixed")
	r.require(p.Partition == nil || *p.Partition >= 0 && *p.Partition < 1<<20, key+".partition", "must be a partition number, starting at 0")
	r.require(p.Partitions >= 0, key+".partitions", "must be positive")
	r.require(p.By != "database" || p.Hash != "canal_no_database", key+".hash", "cannot partition by database").withFix("use canal")
}
