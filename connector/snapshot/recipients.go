package snapshot

import (
	"context"
	"maps"
	"slices"

	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/internal/lib/tablefilter"
)

// AnyClient is the key of Request.Published for all clients that it does not list.
const AnyClient = "*"

// ErrUnpublished means that a request would read no table for any recipient.
var ErrUnpublished = errcode.SnapshotRequestRejected.New(
	"no recipient publishes any of the snapshot's tables").WithFix("request other tables or sinks, or add the tables to a sink's tables and reload")

// Recipients returns the clients that get the request's next chunks. An empty list
// means all.
func (r *Request) Recipients() []string {
	if len(r.Remaining) > 0 {
		return r.Remaining
	}
	return r.Clients
}

func (r *Request) reaches(client string) bool {
	return len(r.Recipients()) == 0 || slices.Contains(r.Recipients(), client)
}

// Scope returns the table patterns of each recipient. The request reads only
// tables that match one of these lists. It returns nil if there is no such limit.
func (r *Request) Scope() (lists [][]string) {
	clients := r.Recipients()
	if len(clients) == 0 {
		clients = slices.Sorted(maps.Keys(r.Published))
	}
	for _, client := range clients {
		if len(r.Published[client]) == 0 {
			return nil
		}
		lists = append(lists, r.Published[client])
	}
	return lists
}

// TablesFor returns the patterns of the tables that the request is sure to read
// for a client, within Tables. None means all. ok is false if the request is not
// for this client, or if its scope was set without it.
func (r *Request) TablesFor(client string) (patterns []string, ok bool) {
	if len(r.Clients) > 0 && !slices.Contains(r.Clients, client) {
		return nil, false
	}
	patterns, listed := r.Published[client]
	return patterns, listed || len(r.Clients) > 0 || r.Scope() == nil
}

// CheckScope returns ErrUnpublished if no recipient can publish a requested table.
func (r *Request) CheckScope() error {
	wanted, err := tablefilter.New(r.Tables)
	scope := r.Scope()
	if err != nil || scope == nil {
		return err
	}
	for _, patterns := range scope {
		published, err := tablefilter.New(patterns)
		if err != nil || mayOverlap(wanted, published) || mayOverlap(wanted.Folded(), published.Folded()) {
			return err
		}
	}
	return ErrUnpublished
}

func mayOverlap(a, b *tablefilter.Filter) bool {
	return slices.ContainsFunc(a.Ranges(), b.MayTake) && slices.ContainsFunc(b.Ranges(), a.MayTake)
}

// includeUnlisted lifts the scope of a request for all clients if a subscription
// exists whose tables are unknown. Without any cursor, the same holds for an
// operator's request, whose recipients are yet to subscribe. l.mu is held.
func (l *Log) includeUnlisted(ctx context.Context, r *Request) error {
	if len(r.Clients) > 0 || r.Scope() == nil {
		return nil
	}
	attached, detached, err := l.allCursors(ctx)
	if err != nil {
		return err
	}
	clients := slices.AppendSeq(slices.Collect(maps.Keys(attached)), maps.Keys(detached))
	unlisted := func(client string) bool { return r.Published[client] == nil }
	if slices.ContainsFunc(clients, unlisted) || len(clients) == 0 && r.Reason == ReasonOrdered {
		r.Published = with(r.Published, AnyClient, nil)
	}
	return nil
}
