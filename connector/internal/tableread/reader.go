package tableread

import (
	"context"
	"fmt"
	"time"

	"github.com/go-mysql-org/go-mysql/client"

	"github.com/binlogmq/binlogmq/connector/ddl"
	"github.com/binlogmq/binlogmq/connector/internal/budget"
	"github.com/binlogmq/binlogmq/connector/internal/commit"
	"github.com/binlogmq/binlogmq/connector/snapshot"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/latency"
	"github.com/binlogmq/binlogmq/internal/lib/tablefilter"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

// Server describes the server of an SQLSession.
type Server struct {
	ddl.Server
	Address string
	UUID    string
	ID      uint32
	GTIDs   bool
	Commits commit.Server

	TimeZone, SQLMode string // of an ordinary session
	ConnectionLimit   int    // of the account; 0: none
}

// SQLSession is one connection to the source. A canceled query makes it unusable.
type SQLSession interface {
	Server() Server
	Conn() *client.Conn
	// Reserve must precede the use of Conn. It keeps pings off it until release is called.
	Reserve(ctx context.Context) (release func(), err error)
	// SetScanning makes the server wait longer for a silent client, or ends that.
	SetScanning(ctx context.Context, scanning bool) error
	// Close may be called while the session is in use.
	Close()

	// Query returns all rows of a small result, with "" for NULL.
	Query(ctx context.Context, sql string) ([][]string, error)
	// BinlogEnd returns the file and offset at which the binlog ends.
	BinlogEnd(ctx context.Context) (event.Position, error)
	// End is like BinlogEnd, and includes the GTIDs.
	End(ctx context.Context) (event.Position, error)
	// RoundTrip estimates the network's delay.
	RoundTrip() time.Duration
	// Define returns the captured columns of a table, or nil if there is no such
	// table. complete means that no column is excluded on purpose. former, if set,
	// replaces the server's definition.
	Define(ctx context.Context, name tablename.Name, former *ddl.Table) (columns *snapshot.Reader, complete bool, err error)
	// DefineAll is Define with shared queries. It opens no table, so it omits those
	// that information_schema may not show completely, and those with an error.
	DefineAll(ctx context.Context, names []tablename.Name) (map[tablename.Name]*snapshot.Reader, error)
	// MissingGrants returns the statements that make all wanted tables readable.
	MissingGrants(ctx context.Context, wanted *tablefilter.Filter) ([]string, error)
	// GrantOn returns the statement that makes one table readable.
	GrantOn(ctx context.Context, table tablename.Name) string
}

// Reader reads tables over connections that it opens on demand, one for each call in
// progress. It is safe for concurrent use.
type Reader struct {
	Destination string
	Captured    *tablefilter.Filter
	MaxRow      int           // largest row image in bytes; 0 means no limit
	Settle      time.Duration // see DefaultSettle
	Budget      *budget.Budget

	// Connect opens a session with the server that has this UUID, or with the
	// current source for "".
	Connect func(ctx context.Context, uuid string) (SQLSession, error)
	// Adopt makes a session that another Reader of the Budget has opened use this one's rules.
	Adopt func(SQLSession)
}

// Close closes the connections that are not in use. The next call connects again.
func (r *Reader) Close() { r.Budget.CloseIdle(r) }

// request asks for a link to the given server, because binlog positions are valid
// only there.
func (r *Reader) request(uuid string) budget.Request {
	return budget.Request{Owner: r, UUID: uuid, Open: r.connect}
}

// use calls f with a link to the given server. Servers, proxies and tools such as pt-kill close
// idle connections, so it calls f once more if a kept one turns out to be dead.
func (r *Reader) use(ctx context.Context, uuid string, f func(*link) error) error {
	for first := true; ; first = false {
		began := time.Now()
		lease, err := r.Budget.Acquire(ctx, r.request(uuid))
		latency.Add(ctx, time.Since(began)) // waiting for a connection is no load
		if err != nil {
			return fmt.Errorf("%w: %w", ErrConnect, err)
		}
		l := r.linkOf(lease)
		kept := l.used
		l.used = true
		err = r.release(lease, f(l))
		if !first || !kept || !disconnected(err) || ctx.Err() != nil {
			return err
		}
	}
}

// linkOf returns the link of a lease, which another Reader may have opened.
func (r *Reader) linkOf(lease *budget.Lease) *link {
	l := lease.Conn.(*link)
	if l.reader != r {
		l.reader = r
		r.Adopt(l.SQLSession)
	}
	return l
}

// Inspect calls f with a session of the current source that has the settings of a new one.
func (r *Reader) Inspect(ctx context.Context, f func(SQLSession) error) error {
	return r.use(ctx, "", func(l *link) error {
		if err := l.forMetadata(ctx); err != nil {
			return err
		}
		err := f(l.SQLSession)
		l.broken = l.broken || err != nil
		return err
	})
}

// release returns a link whose use ended with err, and returns the error to report.
func (r *Reader) release(lease *budget.Lease, err error) error {
	l := lease.Conn.(*link)
	// Reconnect after access errors too: global grants apply to new sessions only.
	failed, running := err != nil && !Transient(err), l.running
	revoked := lease.Release(!l.broken && !failed)
	if running {
		r.kill(l)
	}
	if revoked && err != nil {
		return ErrRevoked
	}
	if failed {
		r.Close() // the others probably share the fault
	}
	return err
}

// killTimeout allows for a new connection, and bounds the delay of a shutdown.
const killTimeout = 3 * time.Second

// kill ends the SELECT of a closed link, which holds a metadata lock. The server
// notices a closed connection only when it next sends a row.
func (r *Reader) kill(closed *link) {
	ctx, cancel := context.WithTimeout(context.Background(), killTimeout)
	defer cancel()
	_ = r.use(ctx, closed.server.UUID, func(l *link) error { // the statement's timeout remains
		// An ID may belong to somebody else after a restart of the server.
		id, err := queryValue(ctx, l, "SELECT ID FROM information_schema.PROCESSLIST WHERE INFO LIKE '"+closed.tag+"%'")
		if id != "" {
			_, err = l.Query(ctx, "KILL ("+id+")") // a proxy could take a plain number for one of its own IDs
		}
		return err
	})
}

// BinlogEnd returns the end of the given server's binlog.
func (r *Reader) BinlogEnd(ctx context.Context, uuid string) (end event.Position, err error) {
	err = r.use(ctx, uuid, func(l *link) error {
		end, err = l.BinlogEnd(ctx)
		return err
	})
	return end, err
}

// End returns the end of the binlog with its GTIDs, on the server that rows are read from.
func (r *Reader) End(ctx context.Context) (end event.Position, err error) {
	err = r.Inspect(ctx, func(s SQLSession) error {
		end, err = s.End(ctx)
		return err
	})
	return end, err
}
