package engine

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/internal/lib/cluster"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/internal/lib/retry"
)

// NodesWithOtherSettings returns an error for each running node that a reload with these changes has not reached,
// except the sessions that it has asked. It waits a moment, because the notes of a node lag behind its own reload.
func (c controller) NodesWithOtherSettings(ctx context.Context, changes []admin.Change, asked []int64) (errs []string) {
	own := map[string]cluster.Settings{}
	for _, s := range c.supervisors() {
		own[s.name] = s.settings.Load().notes()
	}
	ctx, cancel := context.WithTimeout(ctx, settleTime)
	defer cancel()
	for {
		errs = nil
		for _, node := range c.member.roster.View().Nodes {
			if node.Self || node.Settings == nil || slices.Contains(asked, node.Session) {
				continue
			}
			if names := differingDestinations(own, node.Settings, changes); len(names) > 0 {
				err := errcode.ClusterNodeNotReloaded.Errorf("node %s still has other settings for %s", node.Name, strings.Join(names, ", "))
				errs = append(errs, errcode.Text(err))
			}
		}
		if len(errs) == 0 || retry.Sleep(ctx, 100*time.Millisecond) != nil {
			return errs
		}
	}
}

// differingDestinations compares the notes of two nodes. Nodes may divide the destinations
// by hand, so one that only one of them has counts only if the reload has changed it.
func differingDestinations(own, other map[string]cluster.Settings, changes []admin.Change) (names []string) {
	all := maps.Clone(own)
	maps.Copy(all, other)
	for _, name := range slices.Sorted(maps.Keys(all)) {
		a, here := own[name]
		b, there := other[name]
		changed := slices.ContainsFunc(changes, func(c admin.Change) bool { return strings.HasPrefix(c.Key, "destinations["+name+"]") })
		differs := here && there && !sameSettings(a, b)
		addedOrRemoved := here != there && changed
		if differs || addedOrRemoved {
			names = append(names, name)
		}
	}
	return names
}

func sameSettings(own, other cluster.Settings) bool {
	return cmp.Or(own.All, own.Shared.Digest) == cmp.Or(other.All, other.Shared.Digest)
}
