package connector

import (
	"context"
	"errors"
	"fmt"
	"math"
	"strconv"
	"strings"

	"github.com/binlogmq/binlogmq/connector/binlog"
	"github.com/binlogmq/binlogmq/connector/ddl"
	"github.com/binlogmq/binlogmq/connector/schema"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/tablefilter"
)

// ddl returns the settings for parsing the server's statements.
func (sv *server) ddl() ddl.Server {
	page, _ := strconv.ParseUint(sv.vars["innodb_page_size"], 10, 32)
	return ddl.Server{
		MariaDB: sv.mariaDB, Version: ddl.ParseVersion(sv.version), Caseless: sv.caseless(),
		InnoDB: strings.EqualFold(sv.vars["default_storage_engine"], "InnoDB"), LongKeys: page >= 16<<10,
	}
}

// caseless reports whether the server compares names of databases and tables without regard to case.
func (sv *server) caseless() bool {
	lower := sv.vars["lower_case_table_names"]
	return lower == "1" || lower == "2"
}

// tables is the filter of captured tables, which compares names as the server does.
func (c *Connector) tables(sv *server) *tablefilter.Filter {
	return c.opt.Tables.For(sv.caseless())
}

// openCatalog returns the catalog of the server at addr. It connects on demand.
func (c *Connector) openCatalog(ctx context.Context, addr string, sv *server) *catalog {
	o := catalogOptions{
		Server: sv, Address: addr, Captured: c.tables(sv), Logger: c.log,
		Dial:     func(ctx context.Context) (*session, error) { return c.dial(ctx, addr) },
		End:      func(ctx context.Context, s *session) (event.Position, error) { return c.latest(ctx, s, sv) },
		Narrowed: func(n ddl.Name) bool { return c.narrows(sv.table(n)) },
	}
	if sv.vars["binlog_row_metadata"] != "FULL" || c.snapshots != nil { // otherwise the binlog has the values
		o.Warned = &c.doubted
	}
	return newCatalog(ctx, o)
}

// names connects a reader's schema history to the catalog and to binlog scans.
// It implements schema.Source.
type names struct {
	ctx      context.Context
	r        *reader
	cat      *catalog
	sv       *server
	addr     string
	charsets map[uint32]string
	at       event.Position // the last transaction end of the latest scan
}

// tap reports statements during a binlog scan.
type tap struct {
	tell func(*binlog.Statement) error
}

func (tap) Table(*binlog.TableMap) (*event.Table, error) { return nil, nil }

func (t tap) Changed(st *binlog.Statement) error { return t.tell(st) }

// Here implements schema.Source.
func (n *names) Here() (event.Position, error) {
	if err := n.r.flush(n.ctx); err != nil {
		return event.Position{}, err
	}
	return n.r.last, nil
}

// Describe implements schema.Source.
func (n *names) Describe(t ddl.Name) (*ddl.Table, event.Position, error) {
	all, upto, err := n.cat.tables(n.r.hideGTIDs, n.scope, &t, n.touched)
	if refused(err) {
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

func (n *names) scope(name string) bool { return n.r.c.tables(n.sv).MatchSchema(name) }

// listed is a ddl.Tables that knows only names, to find those that a statement touches.
type listed map[ddl.Name]*ddl.Table

func (listed) Lookup(ddl.Name) (ddl.State, *ddl.Table) { return ddl.Unknown, nil }

func (l listed) Names(schema string) (out []ddl.Name) {
	for n := range l {
		if n.Table != "" && (schema == "" || n.Schema == schema) {
			out = append(out, n)
		}
	}
	return out
}

// touched returns the tables and databases that statements between two
// positions may have changed. all lists the candidates for a statement that
// cannot be parsed.
func (n *names) touched(from, to event.Position, all map[ddl.Name]*ddl.Table) (map[ddl.Name]bool, error) {
	found := map[ddl.Name]bool{}
	err := n.Scan(from, to, func(st *binlog.Statement) {
		for _, t := range ddl.Touched(schema.StatementOf(st, n.charsets), n.sv.ddl(), listed(all)) {
			found[t] = true
		}
	})
	return found, err
}

// Scan implements schema.Source.
func (n *names) Scan(from, to event.Position, tell func(*binlog.Statement)) error {
	return n.scan(from, to, func(st *binlog.Statement) error {
		tell(st)
		return nil
	})
}

func (n *names) scan(from, to event.Position, tell func(*binlog.Statement) error) error {
	if from.Reached(&to) {
		return nil
	}
	c, ctx := n.r.c, n.ctx
	s, err := c.dial(ctx, n.addr)
	if err != nil {
		return err
	}
	defer s.close()
	end, err := c.latest(ctx, s, n.sv)
	if err != nil {
		return err
	}
	reached := end.Reached(&to)
	if !reached && !to.GTIDs.IsEmpty() {
		has, part, err := s.done(ctx, n.sv, to.GTIDs)
		if err != nil {
			return err
		}
		reached = has.ContainsSet(part)
	}
	if !reached { // else we would wait for what may never come
		return fmt.Errorf("%s: cannot scan for DDL: the binlog ends at %s:%d (%s), before %s:%d (%s)", n.addr, end.File, end.Offset, end.GTIDs.String(), to.File, to.Offset, to.GTIDs.String())
	}
	n.at = from
	at := &n.at
	at.GTIDs = from.GTIDs.Clone()
	begin := n.at
	if begin.GTIDs.IsEmpty() && begin.Offset > math.MaxUint32 {
		begin.Offset = 4 // the dump command has 32 bits
	}
	if err := c.dump(ctx, s, n.sv, c.identity(scanSlot+n.r.id.slot), begin); err != nil {
		return err
	}
	defer s.interruptOn(ctx)()
	stream := c.stream(ctx, s, &c.state.bytes)
	if begin.Offset != at.Offset {
		if err := c.skipTo(stream, at.File, at.Offset); err != nil {
			return err
		}
	}
	m := binlog.NewMachine(binlog.Options{
		Destination: c.opt.Destination, ServerUUID: n.sv.uuid, Server: n.sv.ddl(), Charsets: n.charsets, Match: func(string, string) bool { return false }, Scan: true,
		Tables: tap{tell}, HideGTIDs: n.r.hideGTIDs, Position: n.at, MaxEvent: c.opt.MaxEvent, OnLarge: c.onLarge,
		MatchSchema: n.scope, Lookback: n.lookback,
		Emit: func(e *event.Event) error {
			if e.Kind == event.End {
				at.GTIDs.Add(e.Txn.GTID)
			}
			return nil
		},
	})
	defer m.Close()
	for {
		if _, err := feedNext(m, stream); err != nil {
			return err
		}
		if m.Open() {
			continue
		}
		at.ServerUUID = n.sv.uuid
		at.File, at.Offset = m.Position()
		if at.Reached(&to) {
			return nil
		}
	}
}

// stopOf gives a stop the destination's name.
func (c *Connector) stopOf(err error) error {
	var stop *StopError
	if errors.As(err, &stop) && stop.Destination == "" {
		return &StopError{Destination: c.opt.Destination, Code: stop.Code, What: stop.What, Remedy: stop.Remedy, Err: stop.Err}
	}
	return err
}
