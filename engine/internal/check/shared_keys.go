package check

import (
	"context"
	"slices"

	"github.com/binlogmq/binlogmq/control/mirror/drift"
	"github.com/binlogmq/binlogmq/control/mirror/verify"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

// sharedKeys names the merged tables that have no index for the keys that others delete. Without
// key_columns, each message key comes from an index.
func (c *sinkCheck) sharedKeys(ctx context.Context) {
	if c.sink.AutoRepair == nil || c.sink.File != nil || len(c.sink.KeyColumns) == 0 {
		return
	}
	names, err := c.unindexedTables(ctx)
	if err != nil {
		c.unchecked(SeverityWarning, "the indexes of tables that share keys", err)
	} else if len(names) > 0 {
		c.warnRepair("cannot look up moved rows in tables without an index for their message key; after a delete in their topic, "+
			"they are unchecked and are compared at most hourly: "+listNames(names), drift.UnsearchedFix)
	}
}

func (c *sinkCheck) unindexedTables(ctx context.Context) (names []string, _ error) {
	keys := map[tablename.Ref][]string{}
	byTopic := map[string][]tablename.Ref{}
	for _, r := range c.listedRoutes() {
		name := tablename.Ref{Name: r.TableName()}
		if len(r.Key) > 0 {
			keys[name] = r.Key
			byTopic[r.Topic] = append(byTopic[r.Topic], name)
		}
	}
	reader := c.source.NewTableReader()
	indexes, err := reader.Indexes(ctx, keys)
	reader.Close()
	for _, merged := range byTopic {
		unindexed := slices.DeleteFunc(slices.Clone(merged), func(name tablename.Ref) bool { return indexes[name] != "" })
		if err != nil || len(merged) < 2 || len(unindexed) == 0 {
			continue
		}
		err = c.source.Sample(ctx, unindexed, 0, func(name tablename.Ref, e *event.Event, err error) error {
			sharesKeys := func(other tablename.Ref) bool {
				return other != name && verify.KeysIgnoreName(ctx, c.previewer, e.Table, other)
			}
			if err == nil && slices.ContainsFunc(merged[:min(len(merged), verify.SampledTables)], sharesKeys) { // other checks report errors
				names = append(names, name.String())
			}
			return nil
		})
	}
	slices.Sort(names)
	return names, err
}
