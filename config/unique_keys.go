package config

import (
	"cmp"
	"slices"
	"strings"

	"github.com/binlogmq/binlogmq/internal/lib/tablefilter"
)

// The defaults of the field that names a table in its keys.
const (
	sourceKeyField   = "__source"
	sourceKeyValue   = "{destination}.{schema}.{table}"
	debeziumKeyField = "__dbz__physicalTableIdentifier"
)

// KeyRoute returns the route that makes keys name their table in the sink's own topic, or
// nil if they do not. It follows the sink's routes, matches all tables and has no topic.
func (s *Sink) KeyRoute() *Route {
	unique := s.implied.uniqueKeys
	if s.UniqueKeys != nil {
		unique = *s.UniqueKeys
	}
	if !unique {
		return nil
	}
	route := &Route{UniqueKeys: &unique, KeyField: sourceKeyField, KeyValue: sourceKeyValue, RenameSchemas: s.sharesSubjects()}
	if s.FollowsDebezium() {
		route.KeyField = debeziumKeyField
		route.KeyValue = s.Debezium.Prefix + ".{schema}.{table}"
	}
	return route
}

// needsUniqueKeys returns the default of UniqueKeys. It needs the other defaults.
func (s *Sink) needsUniqueKeys(captured []string) bool {
	unwrapped := s.FollowsDebezium() && s.Debezium.Unwrap != nil
	replacesRows := s.Codec == "flat" || unwrapped || *s.Tombstones
	namesTables := s.Codec == "maxwell"
	return !s.Imitates() && s.hasRowKeys() && replacesRows && !namesTables && s.topicMergesTables(captured)
}

func (s *Sink) hasRowKeys() bool { return s.Key == "primary_key" || len(s.KeyColumns) > 0 }

// topicMergesTables reports whether Topic may get several tables. Only the
// configuration decides, so that keys do not change when a table is created.
func (s *Sink) topicMergesTables(captured []string) bool {
	bySchema, byTable := strings.Contains(s.Topic, "{schema}"), strings.Contains(s.Topic, "{table}")
	if bySchema && byTable {
		return false
	}
	published := s.unroutedTables(captured)
	for i, a := range published {
		for _, b := range published[i:] {
			schemasSeparate := bySchema && !mayEqual(a.schema, b.schema)
			namesSeparate := byTable && !mayEqual(a.table, b.table)
			if schemasSeparate || namesSeparate {
				continue
			}
			mergesSchemas := !bySchema && mayDiffer(a.schema, b.schema)
			mergesNames := !byTable && mayDiffer(a.table, b.table)
			if mergesSchemas || mergesNames {
				return true
			}
		}
	}
	return false
}

// tableSet is what a pattern selects. A part that has wildcards is empty.
type tableSet struct{ schema, table string }

func mayEqual(a, b string) bool  { return a == "" || b == "" || strings.EqualFold(a, b) }
func mayDiffer(a, b string) bool { return a == "" || a != b }

// unroutedTables returns sets that cover the tables which the sink publishes to Topic.
func (s *Sink) unroutedTables(captured []string) (sets []tableSet) {
	own := tablefilter.AsWritten(s.Tables)
	capturedFilter, capturedErr := tablefilter.New(captured)
	ownFilter, ownErr := tablefilter.New(own)
	if capturedErr != nil || ownErr != nil {
		return nil // validation reports it
	}
	ownSets := s.unroutedInclusions(own)
	for _, a := range s.unroutedInclusions(captured) {
		for _, b := range ownSets {
			if !mayEqual(a.schema, b.schema) || !mayEqual(a.table, b.table) {
				continue
			}
			both := tableSet{cmp.Or(a.schema, b.schema), cmp.Or(a.table, b.table)}
			isOne := both.schema != "" && both.table != ""
			selected := both.selectedBy(capturedFilter) && both.selectedBy(ownFilter)
			if !isOne || selected {
				sets = append(sets, both)
			}
		}
	}
	return sets
}

func (t tableSet) selectedBy(f *tablefilter.Filter) bool {
	return f.Match(t.schema, t.table) || f.Folded().Match(t.schema, t.table)
}

// unroutedInclusions returns the inclusions of a list that no route takes to another topic.
func (s *Sink) unroutedInclusions(patterns []string) (sets []tableSet) {
	var routed []*tablefilter.Filter
	for _, r := range s.Routes {
		f, err := tablefilter.New([]string{r.Table})
		if r.Table != "" && r.Topic != s.Topic && err == nil {
			routed = append(routed, f)
		}
	}
	if tablefilter.Implicit(patterns) {
		patterns = []string{tablefilter.All}
	}
	for _, pattern := range patterns {
		f, err := tablefilter.New([]string{pattern})
		covers := func(route *tablefilter.Filter) bool { return tablefilter.Contains(route, f) }
		if err != nil || strings.HasPrefix(strings.TrimSpace(pattern), "!") || slices.ContainsFunc(routed, covers) {
			continue
		}
		schema, table := tablefilter.Spelled(pattern)
		sets = append(sets, tableSet{schema, table})
	}
	return sets
}
