package snapshotter

import (
	"context"
	"slices"

	"github.com/binlogmq/binlogmq/connector/snapshot"
	"github.com/binlogmq/binlogmq/internal/lib/tablefilter"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

// scope selects the captured tables that a request reads.
type scope struct {
	wanted    *tablefilter.Filter
	published []*tablefilter.Filter // one per recipient; none if some recipient takes all tables
}

func newScope(request *snapshot.Request) (s scope, err error) {
	if s.wanted, err = tablefilter.New(request.Tables); err != nil {
		return scope{}, err
	}
	for _, patterns := range request.Scope() {
		f, err := tablefilter.New(patterns)
		if err != nil {
			return scope{}, err
		}
		s.published = append(s.published, f)
	}
	return s, nil
}

func (s scope) match(name tablename.Ref) bool {
	matches := func(f *tablefilter.Filter) bool { return f.MatchRef(name) }
	return matches(s.wanted) && (len(s.published) == 0 || slices.ContainsFunc(s.published, matches))
}

// neededGrants reduces the grants that the wanted tables lack to those that
// concern a recipient.
func (s scope) neededGrants(ctx context.Context, reader Reader, uuid string, grants []string) ([]string, error) {
	if len(grants) == 0 || len(s.published) == 0 {
		return grants, nil
	}
	var needed []string
	for _, f := range s.published {
		_, missing, err := reader.List(ctx, uuid, f)
		if err != nil {
			return nil, err
		}
		needed = append(needed, missing...)
	}
	if len(needed) > 0 && len(s.wanted.Patterns()) > 0 {
		return grants, nil
	}
	slices.Sort(needed)
	return slices.Compact(needed), nil
}
