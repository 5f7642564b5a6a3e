package binlog

import (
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
	opt      Options
	alloc    alloc
	payload  payloadReader
	defs     map[string]*definition
	defSize  int // bytes of defs
	objects  objectTracker
	indirect map[event.Name]bool // cached results of Options.WritesIndirectly
	scanner  event.Scanner       // of a parent's updates
	parent   event.Event         // what scanner reads

	file    string // current binlog file
	pos     uint64 // offset after the last event
	created uint32 // Unix time at which the file was created
	ordinal int64  // last assigned ordinal
	base    int64  // last ordinal before the open transaction
	last    place  // last transaction end

	// The open transaction.
	state         state
	txn           *event.Txn // nil between transactions
	begun         bool       // its Begin event exists
	rows          int64      // row changes so far
	alter         byte       // MariaDB: phase flags of a two-phase ALTER
	maria         byte       // MariaDB: flags of the GTID event
	xa            xaState
	rollback      rollbackState
	held          *event.Event   // latest rows event; the next event decides its Last flag
	buffered      []*event.Event // events that wait for the transaction end; see emit
	bufferedBytes int            // bytes of buffered
	streaming     bool           // some events have been delivered
	skip          int64          // ordinals that it takes if it is skipped; otherwise 0
	skipped       event.GTID     // its GTID, if it is skipped
	noSkip        bool           // a skip would not get past it, as for the parts of an XA transaction
	tables        []tableRef

	source    event.Position // file and offset of the last heartbeat
	pastStart bool           // the stream has passed Options.Position
}

// NewMachine returns a Machine that begins at a transaction end.
func NewMachine(opt Options) *Machine {
	if opt.Server.Version == 0 {
		opt.Server.Version = math.MaxInt
	}
	return &Machine{
		opt: opt, defs: map[string]*definition{}, file: opt.Position.File, pos: opt.Position.Offset,
		pastStart: !opt.Behind, ordinal: opt.Ordinal, last: place{opt.Position.File, opt.Position.Offset, opt.Position.ServerUUID},
	}
}

// Close releases the Machine's decompressor.
func (m *Machine) Close() { m.payload.close() }

// Position returns the file and offset after the last event.
func (m *Machine) Position() (file string, offset uint64) { return m.file, m.pos }

// Open reports whether a transaction is open.
func (m *Machine) Open() bool { return m.state != between }

// Feed processes the next event. It returns a *[StopError], an error that wraps
// [ErrMalformed], or the error of a callback.
func (m *Machine) Feed(r *Raw) error {
	start, err := m.advance(r)
	if err != nil {
		return m.addPosition(err, start)
	}
	if err := m.step(r, start, m.pos); err != nil {
		return m.blameTransaction(m.addPosition(err, start), r.Type)
	}
	return nil
}

// step dispatches the event at start.
func (m *Machine) step(r *Raw, start, next uint64) error {
	if m.xa.rereading {
		return m.stepReread(r, start, next)
	}
	if r.Type == TypeFormatDescription {
		m.created = r.Time
	}
	if !m.pastStart && m.beforeStart(r.Type, next) {
		return nil
	}
	if m.txn != nil && m.txn.Evidence.Began == 0 {
		m.noteChange(r)
	}
	if m.skip > 0 {
		if own, err := m.stepSkipped(r, start, next); own || err != nil {
			return err
		}
	}
	switch t := r.Type; t {
	case TypeTableMap:
		return m.tableMap(r, start)
	case TypeXID:
		return m.xidEvent(r, start, next)
	case TypeQuery, TypeQueryCompressed, TypeExecuteLoadQuery:
		return m.query(r, start, next)
	case TypeGTID, TypeAnonymousGTID:
		e, err := ParseGTID(t, r.Body())
		if err != nil {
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
			clear(m.objects.temporary)
		}
		return m.newFile(r, start, next)
	case TypeHeartbeat, TypeHeartbeatV2:
		return m.heartbeat(r)
	case TypeIncident:
		if m.opt.Scan {
			return nil
		}
		if skipped, err := m.skipLoneEvent(r, start, next); skipped {
			return err
		}
		_, message := ParseIncident(r.Body())
		return m.stop(errcode.BinlogIncident, start, "the source reports an incident: events are missing from its binlog ("+message+")", "")
	case TypeBeginLoadQuery, TypeAppendBlock, TypeDeleteFile: // the file of a LOAD DATA whose statement follows
		return nil
	case TypeStop, TypeIntvar, TypeRand, TypeUserVar, TypeIgnorable, TypeRowsQuery, TypePreviousGTIDs, TypeTransactionContext, TypeViewChange,
		TypeAnnotateRows, TypeBinlogCheckpoint, TypeMariaGTIDList, TypeStartEncryption:
		return nil
	default:
		if isRows(t) {
			return m.rowsEvent(r, start, next)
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
	if m.state == announced || m.state == standalone {
		m.noSkip = true // the event may be all of the transaction, so a skip would find no end
	}
	if skipped, err := m.skipLoneEvent(r, start, next); skipped {
		return err
	}
	return m.stop(errcode.BinlogUnknownEvent, start, "unsupported binlog event type: "+r.Type.String(),
		"upgrade binlogmq, or disable the server feature that writes the event")
}

// payloadEvent processes the events of a compressed transaction. They all share
// the position of the payload event.
func (m *Machine) payloadEvent(r *Raw, start, next uint64) error {
	if r.truncated() && m.opt.Scan && m.txn != nil {
		return m.end(r, 0, start, next)
	}
	p, err := ParsePayload(r.Body())
	if err != nil {
		return err
	}
	if m.state == inside && !m.xa.rereading {
		return malformed("transaction payload inside a transaction")
	}
	if err := m.payload.reset(&p); err != nil {
		return err
	}
	for {
		inner, err := m.payload.next(m.limit(r.Type))
		if err == io.EOF {
			return nil
		}
		if err != nil {
			if _, large := errors.AsType[*TooLargeError](err); large && m.opt.Scan && m.state == inside && !m.xa.open {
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
