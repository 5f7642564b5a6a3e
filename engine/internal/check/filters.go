package check

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/connector"
	"github.com/binlogmq/binlogmq/control/factory"
	"github.com/binlogmq/binlogmq/internal/lib/tablefilter"
)

// withoutFilters serves the checks of keys and values, whose findings an error in a filter must not hide.
func withoutFilters(s *config.Sink) *config.Sink {
	unfiltered := *s
	unfiltered.Filters = nil
	return &unfiltered
}

// explainFilters describes the filters with both skip and where, which look like a conditional skip.
func (c *sinkCheck) explainFilters() {
	for i, f := range c.sink.Filters {
		if len(f.Skip) == 0 || f.Where == "" {
			continue
		}
		message := fmt.Sprintf("filters[%d] publishes only the rows of %s where %q, and for those rows no %s", i, cmp.Or(f.Table, "all tables"), f.Where, strings.Join(f.Skip, " or "))
		if f.SkipWhere != "" {
			message += fmt.Sprintf(" where %q", f.SkipWhere)
		} else {
			message += "; to publish the other rows in full, rename where to skip_where"
		}
		c.add(Finding{Message: message, Brief: message})
	}
}

// unknownFilterColumns warns about what may be a typo that if_exists hides.
func (c *checker) unknownFilterColumns(found map[string]bool) {
	for _, name := range slices.Sorted(maps.Keys(found)) {
		if !found[name] {
			c.warn(fmt.Sprintf("no table has column %q, so the filter with if_exists hides nothing", name), "correct the name, unless the column will be added later")
		}
	}
}

// commitMark warns if a sink can drop the last row of a transaction, which alone has Maxwell's commit.
func (c *sinkCheck) commitMark() {
	s := c.sink
	if s.Codec != "maxwell" || !*s.Maxwell.CommitInfo {
		return
	}
	warn := func(key, fix string) {
		c.warn(key+` can drop a transaction's last row, so that none of its messages has "commit": true`,
			"if consumers wait for commit, "+fix+"; otherwise ignore this, or set maxwell.output_commit_info: false")
	}
	if c.narrowsTables() {
		warn("the sink's tables", "select the tables in the pipeline's tables instead, if necessary in a pipeline of its own")
	}
	if slices.ContainsFunc(s.Filters, func(f config.FilterRule) bool { return f.Where != "" || !slices.Equal(f.Skip, []string{"snapshot"}) }) {
		warn("filters", "remove the filters and drop the rows in the consumer")
	}
	if s.SkipUnchanged {
		warn("skip_unchanged", "remove the key")
	}
}

// narrowsTables reports whether a sink leaves out a captured table, or may leave out a future one.
func (c *sinkCheck) narrowsTables() bool {
	takes := factory.MatchTables(c.sink.Tables)
	written := tablefilter.AsWritten(c.sink.Tables)
	differs := len(written) > 0 && !slices.Equal(written, c.Config.Tables)
	grows := len(c.Config.Tables) == 0 || strings.ContainsAny(strings.Join(c.Config.Tables, ""), "*?!")
	omits := slices.ContainsFunc(c.tables, func(t connector.CapturedTable) bool { return !takes(t.Ref) })
	mayOmit := differs && grows
	return omits || mayOmit
}
