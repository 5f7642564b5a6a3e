package engine

import (
	"math"
	"slices"
	"time"

	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/control/factory"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/retry"
	"github.com/binlogmq/binlogmq/internal/lib/tablefilter"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

// logCopies logs those of the tables that a mirror leaves out because of their
// names. An ordinary table can have such a name, and nothing is dropped silently (I3). Each online schema
// change makes such tables, so only check warns about them.
func (p *pipeline) logCopies(tables ...tablename.Ref) {
	d := p.currentConfig()
	for i := range d.Sinks {
		s := &d.Sinks[i]
		if !s.Mirror {
			continue // its encoder gets the rows, and logs the table
		}
		captured, omits := factory.MatchTables(d.Tables), factory.OmittedCopies(d, s)
		for _, t := range tables {
			if omits(t) && captured(t) {
				p.engine.log.Info(tablefilter.CopyWarning, "destination", d.Name, "sink", s.Name, "table", t.String(), "hint", tablefilter.CopyFix(t.Name))
			}
		}
	}
}

// logNewCopies is called by readers.
func (p *pipeline) logNewCopies(s *event.Statement) {
	for _, c := range s.Changes {
		if c.Object == event.ObjectTable && (c.Action == event.ActionCreate || c.Action == event.ActionRename) {
			p.logCopies(c.Target().WithCaseless(s.Caseless))
		}
	}
}

// logExistingCopies runs at a start. A reload reports them in its check.
func (p *pipeline) logExistingCopies() {
	if !slices.ContainsFunc(p.settings.Load().Sinks, func(s config.Sink) bool { return s.Mirror }) {
		return
	}
	for {
		tables, err := p.source.Tables(p.soft, math.MaxInt32) // the reader reports an outage
		p.logCopies(tables...)
		if err == nil || retry.Sleep(p.soft, time.Minute) != nil {
			return
		}
	}
}
