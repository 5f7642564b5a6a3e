package repair

import (
	"context"
	"slices"
	"time"

	"github.com/binlogmq/binlogmq/connector"
	"github.com/binlogmq/binlogmq/internal/control/factory"
	"github.com/binlogmq/binlogmq/internal/control/mirror/drift"
	"github.com/binlogmq/binlogmq/internal/control/mirror/verify"
	"github.com/binlogmq/binlogmq/internal/control/state"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
)

// listInterval bounds how long a table that appears without DDL goes unnoticed.
const listInterval = 5 * time.Minute

// tableList is the tables that a sink publishes.
type tableList struct {
	all     []drift.ListedTable // ends with those that have disappeared, which have no topic here
	topics  []string
	topicOf map[drift.SinkTable]string
	byTopic map[string][]drift.SinkTable

	listed    time.Time // a stamp
	version   int64     // see state.DriftLog.TablesVersion
	notBefore time.Time
}

// updateTables lists the tables if they may have changed, and reports whether they are known.
func (s *schedule) updateTables(ctx context.Context) bool {
	l, began := &s.tables, time.Now()
	if began.Before(l.notBefore) || s.Drifts.TablesVersion() == l.version && s.Drifts.Now().Sub(l.listed) < listInterval {
		return !l.listed.IsZero()
	}
	whole := drift.SinkTable{Sink: s.sink.Name}
	switch err := s.listTables(ctx); {
	case err == nil:
		l.notBefore = time.Now().Add(max(time.Second, 4*time.Since(began)))
	case errcode.Of(err) == errcode.VerifyNotComparable:
		s.refuse(s.attempt(whole, "", time.Time{}), err)
		l.notBefore = began.Add(time.Hour)
	case ctx.Err() == nil && errcode.Of(err) != errcode.VerifySinkBehind:
		s.noteFailure(whole, "", err)
		l.notBefore = time.Now().Add(min(time.Second<<min(s.Drifts.Of(whole, "").Failures, 12), listInterval))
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
	began, version := s.Drifts.Now(), s.Drifts.TablesVersion()
	tables, err := v.Observer().List(ctx)
	if err != nil {
		return err
	}
	// A table that has left the list may only be unreadable. The log still has its name.
	if err := s.observeAccess(ctx); err != nil {
		return err
	}
	l := tableList{listed: began, version: version, topicOf: map[drift.SinkTable]string{}, byTopic: map[string][]drift.SinkTable{}}
	selected := factory.MatchTables(s.destination.Tables, s.sink.Tables, state.WithoutOutboxes(s.sink))
	for _, t := range tables {
		if !selected(verify.TableName(t)) {
			continue
		}
		if l.byTopic[t.Topic] == nil && t.Topic != "" {
			l.topics = append(l.topics, t.Topic)
		}
		l.all, l.topicOf[t.SinkTable], l.byTopic[t.Topic] = append(l.all, t), t.Topic, append(l.byTopic[t.Topic], t.SinkTable)
	}
	caseless := len(tables) == 0 || tables[0].Caseless
	s.report(drift.Listed{Sink: s.sink.Name, Began: began, Tables: l.all, Settings: s.settings, Selection: selectionHash(s.sink), FirstEpoch: v.Observer().InFirstEpoch(),
		Selected: func(t drift.SinkTable) bool {
			return selected(connector.TableName{Schema: t.Schema, Table: t.Table, Caseless: caseless})
		}})
	l.all = slices.Clip(l.all) // the log keeps it
	for _, t := range s.Drifts.Unlisted(s.sink.Name) {
		if _, listed := l.topicOf[t]; !listed {
			l.all = append(l.all, drift.ListedTable{SinkTable: t})
		}
	}
	s.tables = l
	return nil
}
