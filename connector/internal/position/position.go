package position

import (
	"context"
	"log/slog"
	"sync/atomic"

	"github.com/binlogmq/binlogmq/connector/internal/diagnose"
	"github.com/binlogmq/binlogmq/connector/internal/dial"
	"github.com/binlogmq/binlogmq/connector/internal/dump"
	"github.com/binlogmq/binlogmq/connector/internal/source"
	"github.com/binlogmq/binlogmq/connector/schema"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/tablefilter"
)

// Inspector holds what all inspections of a destination need. It is safe for concurrent use.
type Inspector struct {
	Tables    *tablefilter.Filter // the captured tables
	Local     *tablefilter.Filter // as source.local_tables
	Failover  bool                // other servers are listed
	Protected func() bool         // the destination has column rules now
	History   *schema.History
	Dialer    *dial.Dialer
	Dumps     *dump.Client
	Diag      *diagnose.Diagnoser
	Log       *slog.Logger

	Gap   atomic.Pointer[event.TxnID]              // the last transaction without a GTID that a server refused to send; not nil
	OnGap func(context.Context, event.TxnID) error // saves Gap; may be nil

	committed atomic.Pointer[event.Position] // see NoteCommitted
}

// Binlog is the binlog of one server. It is not safe for concurrent use.
type Binlog struct {
	*Inspector
	s  *source.SQLSession
	sv *source.Server
}

// On returns the binlog of the server sv, to which s is connected.
func (i *Inspector) On(s *source.SQLSession, sv *source.Server) *Binlog { return &Binlog{i, s, sv} }

func (b *Binlog) captured() *tablefilter.Filter { return b.Tables.For(b.sv.Caseless()) }

// scan describes a read from a position to the current end of the binlog.
func (b *Binlog) scan(from event.Position) dump.Scan {
	return dump.Scan{Address: b.s.Address, Server: b.sv, From: from}
}

func (b *Binlog) readHeader(ctx context.Context, file string) (dump.FileHeader, error) {
	return b.Dumps.ReadHeader(ctx, b.s.Address, b.sv, file)
}
