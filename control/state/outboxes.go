package state

import (
	"context"
	"fmt"
	"log/slog"
	"regexp"
	"slices"
	"strings"

	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/connector"
	"github.com/binlogmq/binlogmq/connector/snapshot"
	"github.com/binlogmq/binlogmq/control/factory"
	"github.com/binlogmq/binlogmq/control/mirror/drift"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/tablefilter"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

// WithoutOutboxes returns patterns for all tables but a sink's outboxes, which have no state to compare.
func WithoutOutboxes(s *config.Sink) []string {
	patterns := []string{"*.*"}
	for _, o := range s.Outbox {
		patterns = append(patterns, "!"+o.Table)
	}
	return patterns
}

// OutboxNames lists the outboxes that a sink publishes, as far as they are in all further lists of
// patterns. It returns "" if there are none. A name has wildcards where the settings leave it open.
func OutboxNames(d *config.Destination, sink string, within ...[]string) string {
	return namesOf(outboxesOf(d, sink, within...))
}

func namesOf(rules []outboxRule) string {
	var names []string
	for _, rule := range rules {
		for _, n := range rule.tables {
			names = append(names, n.String())
		}
	}
	slices.Sort(names)
	return strings.Join(slices.Compact(names), ", ")
}

// SnapshotWarning describes a snapshot that publishes the rows of outboxes.
const SnapshotWarning = "the snapshot publishes each stored outbox row as an event, even if it was delivered before"

// SnapshotOutboxes is [OutboxNames] for the outboxes whose rows a snapshot of some tables publishes.
// It also returns the setting that prevents this.
func SnapshotOutboxes(d *config.Destination, sink string, tables ...[]string) (names, filter string) {
	s := d.FindSink(sink)
	if s == nil {
		return "", ""
	}
	var unfiltered, entries []string
	for _, f := range s.Filters {
		switch {
		case !slices.Contains(f.Skip, "snapshot") || f.SkipWhere != "":
		case f.Table == "":
			return "", ""
		default:
			unfiltered = append(unfiltered, "!"+f.Table)
		}
	}
	rules := outboxesOf(d, sink, append(slices.Clip(tables), unfiltered)...)
	for _, rule := range rules {
		entries = append(entries, fmt.Sprintf("{table: %s, skip: [snapshot]}", yamlText(rule.Table)))
	}
	return namesOf(rules), "filters: [" + strings.Join(entries, ", ") + "]"
}

var plainName = regexp.MustCompile(`^\w+\.\w+$`)

func yamlText(pattern string) string {
	if plainName.MatchString(pattern) {
		return pattern
	}
	return "'" + strings.ReplaceAll(pattern, "'", "''") + "'"
}

// RequestedOutboxes returns patterns for the outboxes that a snapshot may include. Their rows are
// events that a sink has already delivered, unless the snapshot is its first. So any other includes
// only those that it names without wildcards.
func RequestedOutboxes(r *snapshot.Request) []string {
	patterns := []string{"!*.*"}
	switch r.Reason {
	case snapshot.ReasonStart:
		return nil
	case snapshot.ReasonAdded: // no person has named its tables
		return patterns
	}
	for _, pattern := range r.Tables {
		schema, table := tablefilter.Spelled(pattern)
		if schema != "" && table != "" {
			patterns = append(patterns, pattern)
		}
	}
	return patterns
}

// SnapshotRecipients is connector.Env.Recipients. It applies [RequestedOutboxes]. One sink's
// outbox may be an ordinary table for other sinks, and is one for all clients.
func (d *Destination) SnapshotRecipients(ctx context.Context, r *snapshot.Request) (connector.RecipientsOf, error) {
	if !slices.ContainsFunc(d.Config.Sinks, func(s config.Sink) bool { return len(s.Outbox) > 0 }) {
		return nil, nil
	}
	type sink struct {
		publishes, isOrdinary func(tablename.Ref) bool
	}
	sinks := map[string]sink{}
	for _, s := range d.Config.Sinks {
		if client := SinkPrefix + s.Name; covers(r.Recipients(), []string{client}) {
			sinks[client] = sink{factory.MatchTables(s.Tables), factory.MatchTables(WithoutOutboxes(&s))}
		}
	}
	subscriptions := slices.Clone(r.Recipients())
	if len(subscriptions) == 0 {
		cursors, err := d.ListCursors(ctx)
		if err != nil {
			return nil, err
		}
		for _, c := range cursors {
			subscriptions = append(subscriptions, c.ID.Client)
		}
	}
	clients := slices.DeleteFunc(subscriptions, func(id string) bool { return strings.HasPrefix(id, SinkPrefix) })
	requested := factory.MatchTables(RequestedOutboxes(r))
	return func(t tablename.Ref) ([]string, bool) {
		others := slices.Clone(clients)
		withheld := false
		for id, s := range sinks {
			if !s.isOrdinary(t) && !requested(t) {
				withheld = true
			} else if s.publishes(t) {
				others = append(others, id)
			}
		}
		if !withheld {
			return r.Recipients(), true
		}
		slices.Sort(others)
		return others, len(others) > 0
	}, nil
}

// RepeatedOutboxes are those of one sink whose rows a snapshot publishes.
type RepeatedOutboxes struct{ Sink, Names, Filter string }

// OutboxesIn is [SnapshotOutboxes] for each recipient of a request.
func OutboxesIn(d *config.Destination, r *snapshot.Request) (all []RepeatedOutboxes) {
	for _, s := range d.Sinks {
		receives := len(r.Clients) == 0 || slices.Contains(r.Clients, SinkPrefix+s.Name)
		if !receives || r.Repair != nil {
			continue
		}
		if names, filter := SnapshotOutboxes(d, s.Name, r.Tables, RequestedOutboxes(r)); names != "" {
			all = append(all, RepeatedOutboxes{s.Name, names, filter})
		}
	}
	return all
}

// LogOutboxesIn warns if a new request publishes the rows of outboxes.
func LogOutboxesIn(log *slog.Logger, d *config.Destination, r *snapshot.Request) {
	for _, o := range OutboxesIn(d, r) {
		log.Warn(SnapshotWarning, "destination", d.Name, "sink", o.Sink, "id", r.ID, "outboxes", o.Names, "hint", "to prevent that, give the sink "+o.Filter)
	}
}

// outboxRule is a rule with the tables that it applies to.
type outboxRule struct {
	config.Outbox
	sink    string
	tables  []tablename.Name
	matches func(tablename.Ref) bool
}

func outboxesOf(d *config.Destination, sink string, within ...[]string) (rules []outboxRule) {
	s := d.FindSink(sink)
	if s == nil {
		return nil
	}
	lists := append([][]string{d.Tables, s.Tables}, within...)
	for _, o := range s.Outbox {
		if tables := tablefilter.Narrow(o.Table, lists...); len(tables) > 0 {
			rules = append(rules, outboxRule{o, sink, tables, factory.MatchTables([]string{o.Table}, d.Tables, s.Tables)})
		}
	}
	return rules
}

// affected returns the rule's outboxes whose events may be missing after e.
func (r *outboxRule) affected(e *event.Drift) []tablename.Name {
	switch {
	case !drift.HasTrait(e.Cause, drift.LosesEvents): // it changes only the state of rows, which an outbox does not publish
		return nil
	case e.Topic != "" && !factory.OutboxMayUse(r.Outbox, e.Topic):
		return nil
	case e.Table == "":
		return r.tables
	case r.matches(e.Ref()):
		return []tablename.Name{e.Ref().Name}
	}
	return nil
}

// ReportOutboxes gives a record to each outbox of a sink whose events may be missing after e. file is
// the configuration, or "".
func (l *DriftLog) ReportOutboxes(log *slog.Logger, file string, d *config.Destination, sink string, e event.Drift) {
	l.reportOutboxes(log, file, d, outboxesOf(d, sink), &e)
}

func (l *DriftLog) reportOutboxes(log *slog.Logger, file string, d *config.Destination, rules []outboxRule, e *event.Drift) {
	for i := range rules {
		for _, n := range rules[i].affected(e) {
			outbox := drift.TableOf(rules[i].sink, n)
			l.Report(log, file, d, drift.OutboxGap{Outbox: outbox, Cause: e.Cause, Detail: e.Detail})
		}
	}
}
