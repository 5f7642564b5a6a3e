package connector

import (
	"fmt"
	"sync"

	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/connector/binlog"
	"github.com/binlogmq/binlogmq/event"
)

// skipAt returns the lookup in Options.SkipsAt, or nil if that is empty.
func (r *reader) skipAt() func(event.TxnID) int64 {
	if len(r.c.opt.SkipsAt) == 0 {
		return nil
	}
	return func(id event.TxnID) int64 { return r.c.opt.SkipsAt[id] }
}

// skipped logs and counts a skipped transaction that m has read to its end.
func (r *reader) skipped(m *binlog.Machine, g event.GTID, ordinals int64) {
	r.history.WroteUnseen(nil)
	file, offset := m.Position()
	r.c.log.Warn("skipping transaction as requested by cursor skip", "gtid", g.String(), "ordinals", ordinals, "file", file, "end_offset", offset)
	r.c.recordDrift(event.Drift{Cause: event.DriftSkipped, Detail: fmt.Sprintf("the transaction that ends at %s:%d", file, offset)})
	if r.main {
		r.c.state.update(func(s *Status) { s.Skipped++ })
	}
}

// passedDML returns the callback that logs and counts skipped statement-format
// DML, or nil if such DML must stop the reader.
func (r *reader) passedDML() func(*binlog.Passed) {
	if r.c.opt.Config.StatementFormat != config.StatementSkip {
		return nil
	}
	return func(p *binlog.Passed) {
		r.c.log.Warn("skipping statement-format DML", "hint", "statement_format is skip; the changed rows are not published",
			"statement", p.Verb, "default_schema", p.Schema, "file", p.File, "offset", p.Start, "gtid", p.GTID.String())
		r.c.recordDrift(event.Drift{Cause: event.DriftSkipped, Detail: fmt.Sprintf("statement-format DML at %s:%d", p.File, p.Start)})
		if r.main {
			r.c.state.update(func(s *Status) { s.PassedDML++ })
		}
	}
}

// uncapturedDML returns a callback that warns once about statement-format DML
// on tables that are not captured.
func (r *reader) uncapturedDML() func(verb, schema string) {
	var once sync.Once
	return func(verb, schema string) {
		once.Do(func() {
			r.c.log.Warn("ignoring statement-format DML on uncaptured tables", "statement", verb, "default_schema", schema,
				"hint", "changes that their triggers or functions make to captured tables are not published; use binlog_format=ROW")
		})
	}
}
