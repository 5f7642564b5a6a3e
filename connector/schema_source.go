package connector

import (
	"cmp"
	"context"
	"fmt"

	"github.com/binlogmq/binlogmq/connector/binlog"
	"github.com/binlogmq/binlogmq/connector/ddl"
	"github.com/binlogmq/binlogmq/connector/internal/catalog"
	"github.com/binlogmq/binlogmq/connector/internal/dump"
	"github.com/binlogmq/binlogmq/connector/internal/source"
	"github.com/binlogmq/binlogmq/connector/schema"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

// schemaSource connects a reader's schema history to the catalog and to binlog scans.
// It implements schema.Source.
type schemaSource struct {
	ctx      context.Context
	r        *reader
	cat      *catalog.Catalog
	sv       *source.Server
	addr     string
	charsets map[uint32]string
	at       event.Position // the last transaction end of the latest scan
	inGap    bool           // the current scan stands in for a reader, so the history must learn of its writes
	purpose  string         // of the current scan, if it is not for table definitions
}

// ddlListener reports statements during a binlog scan.
type ddlListener struct {
	report func(*binlog.Statement) error
}

func (ddlListener) Table(*binlog.TableMap) (*event.Table, error) { return nil, nil }

func (t ddlListener) Changed(st *binlog.Statement) error { return t.report(st) }

// Here implements schema.Source.
func (n *schemaSource) Here() (event.Position, error) {
	if err := n.r.flush(n.ctx); err != nil {
		return event.Position{}, err
	}
	return n.r.last, nil
}

// Describe implements schema.Source.
func (n *schemaSource) Describe(t tablename.Name) (*ddl.Table, event.Position, error) {
	all, upto, err := n.cat.Tables(n.r.hideGTIDs, func(string) bool { return true }, &t, n.touched)
	if source.Refused(err) {
		return nil, upto, fmt.Errorf("%w: %w", schema.ErrNoTable, err)
	}
	if err != nil {
		return nil, upto, err
	}
	if d := all[t]; d != nil {
		return d, upto, nil
	}
	return nil, upto, schema.ErrNoTable
}

func (n *schemaSource) scope(name string) bool { return n.r.c.opt.tables(n.sv).MatchSchema(name) }

// touched returns the tables and databases that statements between two
// positions may have changed. all lists the candidates for a statement that
// cannot be parsed.
func (n *schemaSource) touched(from, to event.Position, all map[tablename.Name]*ddl.Table) (map[tablename.Name]bool, error) {
	found := map[tablename.Name]bool{}
	err := n.Scan(from, to, func(st *binlog.Statement) {
		for _, t := range ddl.Touched(schema.StatementOf(st, n.charsets), n.sv.Dialect(), catalog.NameList(all)) {
			found[t] = true
		}
	})
	return found, err
}

// Scan implements schema.Source.
func (n *schemaSource) Scan(from, to event.Position, tell func(*binlog.Statement)) error {
	last, err := n.scan(from, to, func(st *binlog.Statement) error {
		tell(st)
		return nil
	}, nil)
	if err != nil && last.File != "" {
		return &interruptedScan{err, last}
	}
	return err
}

// interruptedScan lets the schema history continue a scan later; see schema.Source.
type interruptedScan struct {
	error
	last event.Position
}

func (e *interruptedScan) Unwrap() error           { return e.error }
func (e *interruptedScan) Reached() event.Position { return e.last }

// request returns what to ask the server for, to scan between two positions.
func (n *schemaSource) request(from, to event.Position) (event.Position, error) {
	s, err := n.r.c.dialer.Same(n.ctx, n.addr, n.sv)
	if err != nil {
		return from, err
	}
	defer s.Close()
	if err := n.checkReaches(s, to); err != nil || from.GTIDs.IsEmpty() {
		return from, err
	}
	return n.r.c.positions.On(s, n.sv).Request(n.ctx, from, n.r.byOffset)
}

// checkReaches fails if a scan would wait for a position that the binlog does not have.
func (n *schemaSource) checkReaches(s *source.SQLSession, to event.Position) error {
	end, err := n.r.c.positions.On(s, n.sv).End(n.ctx)
	if err != nil {
		return err
	}
	reached := end.Reached(&to)
	if !reached && !to.GTIDs.IsEmpty() {
		missing, _, err := n.r.c.positions.On(s, n.sv).Missing(n.ctx, to.GTIDs)
		if err != nil {
			return err
		}
		reached = missing.IsEmpty()
	}
	if !reached {
		return fmt.Errorf("%s: cannot scan for DDL: the binlog ends at %s:%d (%s), before %s:%d (%s)", n.addr, end.File, end.Offset, end.GTIDs.String(), to.File, to.Offset, to.GTIDs.String())
	}
	return nil
}

// changesCaptured reports whether an event announces changes to captured rows.
// A compressed transaction is assumed to.
func (n *schemaSource) changesCaptured(raw *binlog.Raw) bool {
	if raw.Type != binlog.TypeTableMap {
		return raw.Type == binlog.TypePayload
	}
	t, err := binlog.ParseTableMap(raw.Body())
	return err == nil && n.r.c.opt.tables(n.sv).Match(string(t.Schema), string(t.Table))
}

// noteWrite is binlog.Options.Wrote for a scan, which reads neither rows nor compressed transactions.
func (n *schemaSource) noteWrite(raw *binlog.Raw) {
	switch raw.Type {
	case binlog.TypePayload:
		n.r.history.WroteUnseen(nil)
	case binlog.TypeTableMap:
		if t, err := binlog.ParseTableMap(raw.Body()); err == nil {
			n.r.history.Wrote(string(t.Schema), string(t.Table))
		} else {
			n.r.history.WroteUnseen(nil)
		}
	}
}

// scan implements schema.Opening.Scan.
func (n *schemaSource) scan(from, to event.Position, tell func(*binlog.Statement) error, rows func(uint32, *event.Position)) (last event.Position, err error) {
	if from.Reached(&to) {
		return from, nil
	}
	request, err := n.request(from, to)
	if err != nil {
		return last, err
	}
	n.at, last = from, from
	n.at.GTIDs, last.GTIDs = from.GTIDs.Clone(), from.GTIDs.Clone()
	scan := n.scanAs(dump.ScanSlot, cmp.Or(n.purpose, "changes of table definitions"))
	scan.Until = to
	scan.From, scan.Brief = request, true
	scan.Configure = func(o *binlog.Options) {
		o.Charsets, o.HideGTIDs, o.Skim, o.Position.GTIDs = n.charsets, n.r.hideGTIDs, true, from.GTIDs
		o.Tables, o.MatchSchema, o.Lookback = ddlListener{tell}, n.scope, n.lookback
		if n.inGap {
			o.WroteSQL = n.r.history.WroteUnseen
		}
	}
	for step, err := range n.r.c.dumps.Events(n.ctx, scan) {
		if err != nil {
			return last, err
		}
		if n.inGap {
			n.noteWrite(&step.Raw)
		}
		if rows != nil && n.changesCaptured(&step.Raw) {
			rows(step.Raw.ServerID, &last)
		}
		if step.Machine.Open() {
			continue
		}
		if end := step.End(); end != nil {
			n.at.GTIDs.Add(end.Txn.GTID)
			last.GTIDs.Add(end.Txn.GTID)
			last.File, last.Offset, last.ServerUUID = end.File, end.Next, n.sv.UUID
		}
		n.at.File, n.at.Offset, n.at.ServerUUID = step.After.File, step.After.Offset, n.sv.UUID
		if n.at.Reached(&to) {
			break
		}
	}
	return last, nil
}

// scanAs describes a scan under one of the reader's extra replica identities.
func (n *schemaSource) scanAs(slot int, purpose string) dump.Scan {
	c := n.r.c
	return dump.Scan{Address: n.addr, Server: n.sv, Identity: c.dumps.Identity(slot + n.r.id.Slot), Bytes: &c.state.bytes, Purpose: purpose}
}
