package repair

import (
	"context"
	"time"

	"github.com/binlogmq/binlogmq/connector"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/control/factory"
	"github.com/binlogmq/binlogmq/internal/control/state"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
)

// listInterval bounds how long a table that appears without DDL, as after a GRANT, goes unnoticed.
const listInterval = 5 * time.Minute

// tableList is the tables that a sink publishes.
type tableList struct {
	all     []state.ListedTable
	hash    string // of all, and of the settings
	topicOf map[state.SinkTable]string
	byTopic map[string][]state.SinkTable

	listed    time.Time
	version   int64 // see state.DriftLog.TablesVersion
	outdated  bool
	notBefore time.Time
	failures  int
	refused   bool // the sink cannot be compared at all
}

// updateTables lists the tables if they may have changed, and reports whether they are known.
func (s *schedule) updateTables(ctx context.Context) bool {
	l, began, version := &s.tables, time.Now(), s.Drifts.TablesVersion()
	if began.Before(l.notBefore) || !l.outdated && version == l.version && began.Sub(l.listed) < listInterval {
		return !l.listed.IsZero()
	}
	whole := s.Drifts.Of(state.SinkTable{Sink: s.sink.Name}, "")
	err := s.listTables(ctx)
	l.refused = errcode.Of(err) == errcode.VerifyNotComparable
	switch {
	case err == nil:
		l.listed, l.version, l.outdated, l.failures = began, version, false, 0
		l.notBefore = time.Now().Add(max(time.Second, 4*time.Since(began)))
		if whole.Obstacle != "" && !whole.Has(event.DriftDrop) {
			s.Drifts.Check(whole.SinkTable, func(t *state.CheckedTable) { *t = state.CheckedTable{SinkTable: t.SinkTable} })
		}
	case l.refused:
		s.Drifts.Check(whole.SinkTable, func(t *state.CheckedTable) { refuse(t, err) })
		l.notBefore = began.Add(maxBackoff)
	case ctx.Err() == nil && errcode.Of(err) != errcode.VerifySinkBehind && s.Host.Ready(s.sink.Name):
		l.failures++
		s.recordFailure(whole, err, l.failures)
		l.notBefore = time.Now().Add(min(time.Second<<min(l.failures, 12), listInterval))
	default:
		l.notBefore = time.Now().Add(time.Second)
	}
	return !l.listed.IsZero()
}

func (s *schedule) listTables(ctx context.Context) error {
	v, err := s.open(ctx)
	if err != nil {
		return err
	}
	tables, err := v.List(ctx)
	if err != nil {
		return err
	}
	if s.sink.AutoRepair != nil {
		s.trackSettings(v.InFirstEpoch())
	}
	l, selected := &s.tables, factory.MatchTables(s.destination.Tables, s.sink.Tables, state.WithoutOutboxes(s.sink))
	l.all, l.topicOf, l.byTopic = nil, map[state.SinkTable]string{}, map[string][]state.SinkTable{}
	for _, t := range tables {
		if selected(t.TableName()) {
			l.all, l.topicOf[t.SinkTable], l.byTopic[t.Topic] = append(l.all, t), t.Topic, append(l.byTopic[t.Topic], t.SinkTable)
		}
	}
	s.Drifts.SetTables(s.sink.Name, l.all, func(t state.SinkTable) bool {
		return selected(connector.TableName{Schema: t.Schema, Table: t.Table, Caseless: len(tables) == 0 || tables[0].Caseless})
	})
	if l.hash = hashOf(l.all, s.Drifts.Audit(s.sink.Name).Output); l.listed.IsZero() {
		s.resumeFill()
	}
	return nil
}
