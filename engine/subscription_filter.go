package engine

import (
	"context"
	"regexp"
	"strings"

	"github.com/binlogmq/binlogmq/control/state"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/internal/lib/tablefilter"
	"github.com/binlogmq/binlogmq/server"
)

// checkFilter is server.DestinationOptions.CheckFilter. A subscription acknowledges the rows that
// its filter skips, so correcting the filter later does not bring them back (I3).
func (p *pipeline) checkFilter(ctx context.Context, id server.Identity, patterns []string) error {
	if strings.HasPrefix(id.Client, state.SinkPrefix) {
		return nil // the configuration has been validated, and check reports unmatched patterns
	}
	if err := refuseCanalSyntax(patterns); err != nil {
		return err
	}
	log := p.Log.With("destination", id.Destination, "client", id.Client)
	unmatched, err := p.source.Unmet(ctx, patterns)
	if err != nil && ctx.Err() == nil {
		log.Warn("cannot check whether the subscription's filter matches a table", "error", errcode.Line(err))
	}
	for _, pattern := range unmatched {
		log.Warn("subscription filter matches no captured table", "pattern", pattern, "hint", "correct the pattern, unless the table will be created later")
	}
	return ctx.Err()
}

var (
	// Canal's properties files double the backslash.
	canalWildcards = strings.NewReplacer(`\\.`, ".", `\.`, ".", ".*", "*", ".+", "*")

	// regexpOperator finds what a table pattern would take literally.
	regexpOperator = regexp.MustCompile(`(^|[^\\])[|\[]`)
)

// refuseCanalSyntax returns an error for invalid patterns. If they are regular expressions that
// can be translated, it has the translation.
func refuseCanalSyntax(patterns []string) error {
	var refusal error
	var corrected []string
	for _, pattern := range patterns {
		if err := checkPattern(pattern); err != nil {
			refusal = err
			pattern = canalWildcards.Replace(pattern)
		}
		if pattern == "*" {
			pattern = "*.*"
		}
		if refusal != nil && checkPattern(pattern) != nil {
			return refusal
		}
		corrected = append(corrected, pattern)
	}
	if refusal == nil {
		return nil
	}
	return errcode.New("expected table patterns, not regular expressions as in Canal").WithFixf("write %q", strings.Join(corrected, ","))
}

func checkPattern(pattern string) error {
	if regexpOperator.MatchString(pattern) {
		return errcode.Errorf(`table pattern %q looks like a regular expression, which is not supported`, pattern).
			WithFix(`list the tables with commas, use * and ?, or write \[ and \| for those characters`)
	}
	return tablefilter.Check([]string{pattern})
}
