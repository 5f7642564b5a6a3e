package connector

import (
	"context"
	"fmt"

	"github.com/binlogmq/binlogmq/connector/internal/dump"
	"github.com/binlogmq/binlogmq/connector/internal/source"
	"github.com/binlogmq/binlogmq/connector/schema"
	"github.com/binlogmq/binlogmq/event"
)

// columnRules reports whether there are rules that need later names, and their digest if it is known.
func (o *Options) columnRules() (digest string, exist bool) {
	if o.RuleDigest == nil {
		return "", o.LaterNames
	}
	digest = o.RuleDigest()
	return digest, digest != ""
}

// protectsColumns reports whether there are any column rules. A reload can change that.
func (o *Options) protectsColumns() bool {
	_, exist := o.columnRules()
	return exist || o.Columns != nil
}

// traceLaterNames implements Options.LaterNames and Options.RuleDigest.
func (n *schemaSource) traceLaterNames(v *schema.View) error {
	c, start := n.r.c, n.r.last
	digest, exist := c.opt.columnRules()
	traced := c.opt.History.TracedFor(digest, start)
	if exist && !(traced && c.opt.History.GeneratedListed()) {
		if err := n.listGenerated(); err != nil {
			return err
		}
	}
	if traced {
		return nil
	}
	if exist {
		if err := n.scanForRenames(v); err != nil {
			return c.diag.StopOf(err)
		}
	}
	if current, _ := c.opt.columnRules(); current != digest { // a reload during the scan
		return n.traceLaterNames(v)
	}
	return c.saveRuleDigest(n.ctx, digest, start)
}

func (c *Connector) saveRuleDigest(ctx context.Context, digest string, start event.Position) error {
	if c.opt.RuleDigest == nil || !c.opt.History.SetTraced(digest, start) {
		return nil
	}
	return c.saveLineage(ctx)
}

func (c *Connector) saveLineage(ctx context.Context) error {
	if err := c.opt.History.Save(ctx, event.Position{}); err != nil {
		return &stateError{c.diag.StopOf(err)}
	}
	return nil
}

func (n *schemaSource) scanForRenames(v *schema.View) error {
	var end event.Position
	err := n.cat.WithSession(func(s *source.SQLSession) (err error) {
		end, err = n.r.c.positions.On(s, n.sv).End(n.ctx)
		return err
	})
	if err != nil {
		return err
	}
	if n.r.hideGTIDs {
		end.GTIDs = event.GTIDSet{}
	}
	n.purpose = "renames that rules follow"
	defer func() { n.purpose = "" }()
	return v.TraceLaterNames(end)
}

// TraceLineage adds the renames and copies between a cursor and the end of the binlog
// to the history in memory. It serves commands that look at current tables, and is
// safe while another process reads.
//
// With Options.RuleDigest, it serves rules that change during a Read, and saves the history.
func (c *Connector) TraceLineage(ctx context.Context, from event.Position) error {
	digest, exist := c.opt.columnRules()
	hasNoCursor := from.File == "" && from.GTIDs.IsEmpty()
	if hasNoCursor && c.opt.RuleDigest == nil { // a command shows what the first start will do
		return c.FindCopies(ctx, c.opt.History)
	}
	switch {
	case exist:
		if err := c.opt.History.Load(ctx); err != nil {
			return err
		}
		if c.opt.History.TracedFor(digest, from) && c.opt.History.GeneratedListed() {
			return nil
		}
		return c.scanFrom(ctx, from, (*schemaSource).traceLaterNames)
	case c.opt.RuleDigest == nil && (c.opt.History.HasRowRules() || c.opt.RulesNameColumns):
		// A reader meets each copy and rename before the rows that follow it, so only commands need this.
		return c.FindRenames(ctx, from)
	}
	return c.saveRuleDigest(ctx, "", from)
}

// FindRenames is like [Connector.TraceLineage], but scans whatever the rules are, and saves nothing.
// A later call reads only what the binlog has gained since.
func (c *Connector) FindRenames(ctx context.Context, from event.Position) error {
	return c.scanFrom(ctx, from, (*schemaSource).scanForRenames)
}

// scanFrom calls scan with a view at a cursor's position, unless the cursor has none.
func (c *Connector) scanFrom(ctx context.Context, from event.Position, scan func(*schemaSource, *schema.View) error) error {
	if from.File == "" && from.GTIDs.IsEmpty() {
		return nil
	}
	if err := c.opt.History.Load(ctx); err != nil {
		return err
	}
	s, sv, err := c.servers.ConnectFor(ctx, from)
	if err != nil {
		return err
	}
	defer s.Close()
	if from.GTIDs.IsEmpty() && !sv.WasNamed(from.ServerUUID) {
		return fmt.Errorf("the saved position is from server %s, but the source is now %s", from.ServerUUID, sv.UUID)
	}
	charsets, err := s.Charsets(ctx, sv)
	if err != nil {
		return err
	}
	cat := c.defs.Catalog(ctx, s.Address, sv)
	defer cat.Close()
	slot := c.dumps.Slots.Take()
	defer c.dumps.Slots.Release(slot)
	r := &reader{c: c, id: c.dumps.Identity(dump.CheckSlot + slot), history: c.opt.History, last: from, hideGTIDs: from.GTIDs.IsEmpty()}
	n := &schemaSource{ctx: ctx, r: r, cat: cat, sv: sv, addr: s.Address, charsets: charsets}
	return scan(n, r.history.View(from, n.viewOptions()))
}
