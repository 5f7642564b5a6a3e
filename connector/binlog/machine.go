package binlog

import (
	"cmp"
	"errors"
	"io"
	"math"

	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
)

// state is the Machine's position relative to a transaction.
type state uint8

const (
	between    state = iota // no transaction is open
	announced               // MySQL: its GTID event was read, nothing more
	standalone              // MariaDB: its GTID event was read, one statement follows
	inside                  // in a transaction
)

// Machine turns binlog events into transactions. It assigns ordinals and
// tracks the position. Its output depends only on its input and its Options.
// It is not safe for concurrent use.
type Machine struct {
	opt     Options
	payload payloadReader

	at         location
	tables     tableCache
	rows       rowsReader
	statements statementReader
	out        assembler
	gtids      gtidMode

	// How to read the open transaction.
	alter   byte       // MariaDB: phase flags of a two-phase ALTER
	maria   byte       // MariaDB: flags of the GTID event
	skip    int64      // ordinals that it takes if it is skipped; otherwise 0
	skipped event.GTID // its GTID, if it is skipped
	noSkip  bool       // a skip would not get past it, as for the parts of an XA transaction

	collation uint16 // of its client; 0 if unknown
}

// NewMachine returns a Machine that begins at a transaction end.
func NewMachine(opt Options) *Machine {
	opt.Server.Version = cmp.Or(opt.Server.Version, math.MaxInt)
	opt.Skim = opt.Skim && opt.Scan
	m, from := &Machine{opt: opt}, &opt.Position
	m.at = location{opt: &m.opt, file: from.File, pos: from.Offset, pastStart: !opt.Behind}
	m.gtids = newGTIDMode(&m.opt)
	m.tables = tableCache{opt: &m.opt, at: &m.at, defs: map[string]*definition{}}
	m.rows = rowsReader{opt: &m.opt, at: &m.at, tables: &m.tables, out: &m.out}
	m.statements = statementReader{opt: &m.opt, at: &m.at, tables: &m.tables}
	m.out = assembler{opt: &m.opt, at: &m.at, ordinal: opt.Ordinal, last: place{from.File, from.Offset, from.ServerUUID}}
	return m
}

// Close releases the Machine's decompressor.
func (m *Machine) Close() { m.payload.close() }

// Position returns the file and offset after the last event.
func (m *Machine) Position() (file string, offset uint64) { return m.at.file, m.at.pos }

// Open reports whether a transaction is open.
func (m *Machine) Open() bool { return m.at.state != between }

// Txn returns the open transaction, or nil.
func (m *Machine) Txn() *event.Txn { return m.at.txn }

// Feed processes the next event. It returns a *[StopError], an error that wraps
// [ErrMalformed], or the error of a callback.
func (m *Machine) Feed(r *Raw) error {
	start, err := m.at.advance(r)
	if err != nil {
		return m.at.addPosition(err, start)
	}
	if err := m.step(r, start, m.at.pos); err != nil {
		return m.blameTransaction(m.at.addPosition(err, start), r.Type)
	}
	return nil
}

// step dispatches the event at start.
func (m *Machine) step(r *Raw, start, next uint64) error {
	if m.out.xa.rereading {
		return m.stepReread(r, start, next)
	}
	if r.Type == TypeFormatDescription {
		m.at.created = r.Time
	}
	if !m.at.pastStart && m.at.beforeStart(r.Type, next) {
		return nil
	}
	if m.gtids.repeating && m.gtids.repeats(r.Type) {
		return nil
	}
	if m.opt.Skim {
		if r.Type == TypeTableMap || isRows(r.Type) {
			return nil
		}
	} else if m.at.txn != nil && m.at.txn.Evidence.Began == 0 {
		m.at.noteChange(r)
	}
	if m.skip > 0 {
		if own, err := m.stepSkipped(r, start, next); own || err != nil {
			return err
		}
	}
	switch t := r.Type; t {
	case TypeTableMap:
		return m.tables.tableMap(r, start)
	case TypeXID:
		return m.xidEvent(r, start, next)
	case TypeQuery, TypeQueryCompressed, TypeExecuteLoadQuery:
		return m.query(r, start, next)
	case TypeGTID, TypeAnonymousGTID:
		var e GTIDEvent
		if err := e.parse(t, r.Body()); err != nil {
			return err
		}
		return m.mysqlGTID(r, &e, start)
	case TypeGTIDTagged:
		e, err := ParseGTIDTagged(r.Body())
		if err != nil {
			return err
		}
		return m.mysqlGTID(r, &e, start)
	case TypeMariaGTID:
		return m.mariaGTID(r, start)
	case TypePayload:
		return m.payloadEvent(r, start, next)
	case TypeXAPrepare:
		return m.xaPrepare(r, start, next)
	case TypeRotate:
		return m.rotate(r, start)
	case TypeFormatDescription:
		m.setServerVersion(r.Body())
		if start == 4 && next != start && serverRestarted(r.Body()) {
			clear(m.statements.objects.temporary)
		}
		return m.newFile(r, start, next)
	case TypeHeartbeat, TypeHeartbeatV2:
		return m.at.heartbeat(r)
	case TypeIncident:
		if m.opt.Scan {
			return nil
		}
		if skipped, err := m.skipLoneEvent(r, start, next); skipped {
			return err
		}
		_, message := ParseIncident(r.Body())
		return m.at.stop(errcode.BinlogIncident, start, "the source reports an incident: events are missing from its binlog ("+message+")", "find the cause in the source's error log")
	case TypeBeginLoadQuery, TypeAppendBlock, TypeDeleteFile: // the file of a LOAD DATA whose statement follows
		return nil
	case TypeRowsQuery, TypeAnnotateRows:
		m.readRowQuery(r)
		return nil
	case TypeStop, TypeIntvar, TypeRand, TypeUserVar, TypeIgnorable, TypePreviousGTIDs, TypeTransactionContext, TypeViewChange,
		TypeBinlogCheckpoint, TypeMariaGTIDList, TypeStartEncryption:
		return nil
	default:
		if isRows(t) {
			return m.rows.read(r, start, next)
		}
		if r.Flags&FlagIgnorable != 0 || m.opt.Scan {
			return nil
		}
		return m.unknownEvent(r, start, next)
	}
}

// unknownEvent stops the stream. The event may carry changes, and nothing is
// dropped silently (I3).
func (m *Machine) unknownEvent(r *Raw, start, next uint64) error {
	if m.at.state == announced || m.at.state == standalone {
		m.noSkip = true // the event may be all of the transaction, so a skip would find no end
	}
	if skipped, err := m.skipLoneEvent(r, start, next); skipped {
		return err
	}
	return m.at.stop(errcode.BinlogUnknownEvent, start, "unsupported binlog event type: "+r.Type.String(),
		"upgrade binlogmq, or disable the server feature that writes the event")
}

// payloadEvent processes the events of a compressed transaction. They all share
// the position of the payload event.
func (m *Machine) payloadEvent(r *Raw, start, next uint64) error {
	if r.truncated() && m.opt.Scan && m.at.txn != nil {
		return m.end(r, 0, start, next)
	}
	p, err := ParsePayload(r.Body())
	if err != nil {
		return err
	}
	if m.at.state == inside && !m.out.xa.rereading {
		return malformed("transaction payload inside a transaction")
	}
	if err := m.payload.reset(&p); err != nil {
		return err
	}
	for {
		inner, err := m.payload.next(m.opt.limit(r.Type))
		if err == io.EOF {
			return nil
		}
		if err != nil {
			if _, large := errors.AsType[*TooLargeError](err); large && m.opt.Scan && m.at.state == inside && !m.out.xa.open {
				return m.end(r, 0, start, next) // a scan needs no rows
			}
			return err
		}
		switch inner.Type {
		case TypePayload, TypeRotate, TypeFormatDescription, TypeGTID, TypeAnonymousGTID, TypeGTIDTagged, TypeMariaGTID:
			return malformed("%v event inside a transaction payload", inner.Type)
		}
		if err := m.step(&inner, start, next); err != nil {
			return err
		}
	}
}
