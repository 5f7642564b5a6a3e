package encode

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/binlogmq/binlogmq/codec"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/encoding/inttext"
	"github.com/binlogmq/binlogmq/internal/lib/syntax/headername"
	"github.com/binlogmq/binlogmq/sink"
)

// header indexes headername.Optional.
type header uint8

// The values of headers are text, with numbers in decimal.
const (
	headerSeq  header = iota // the second and later messages of a change also have "sub"
	headerGTID               // absent without GTIDs; snapshot rows have "snapshot" instead, see event.Snapshot.Append
	headerRow                // the index in the transaction; not on DDL
	headerDestination
	headerSchema
	headerTable      // not on DDL
	headerOp         // insert, update, delete, snapshot, truncate or ddl
	headerPosition   // FILE:OFFSET of the event
	headerCommitTime // Unix time in microseconds
	headerEpoch
	headerTables // only on DDL; see codec.AppendTables

	// headerExtra stands for all of Options.ExtraHeaders. It is listed only if there
	// are any, so other sinks do not check for them in each message.
	headerExtra
)

// TruncateOp is the op of a truncate message, which always has that header.
const TruncateOp = "truncate"

func parseHeaders(names []string) ([]header, error) {
	var hs []header
	for _, n := range names {
		if n == "" {
			return nil, errors.New("headers: empty name")
		}
		i := slices.Index(headername.Optional, n)
		if i < 0 {
			return nil, fmt.Errorf("headers: unknown value %q, expected one of %s", n, strings.Join(headername.Optional, ", "))
		}
		if slices.Contains(hs, header(i)) {
			return nil, fmt.Errorf("headers: %q is named twice", n)
		}
		hs = append(hs, header(i))
	}
	return hs, nil
}

func (o *Options) compileExtraHeaders(c *compiled, fault func(string, ...any)) {
	for _, name := range slices.Sorted(maps.Keys(o.ExtraHeaders)) {
		value := o.ExtraHeaders[name]
		if err := headername.CheckExtra(name, value); err != nil {
			fault("extra headers: %w", err)
		}
		c.extraHeaders = append(c.extraHeaders, sink.Header{Name: name, Value: []byte(value)})
	}
	if err := headername.CheckExtraSize(o.ExtraHeaders); err != nil {
		fault("extra headers: %w", err)
	}
	if len(c.extraHeaders) > 0 {
		c.headers = append(c.headers, headerExtra)
	}
}

// FramedHeaders returns how much some headers add to [sink.Message.Framed].
func FramedHeaders(headers map[string]string) int {
	with := sink.Message{Headers: make([]sink.Header, len(headers))}
	return with.Framed() - new(sink.Message).Framed() + headername.ExtraBytes(headers)
}

// headers writes the enabled headers of one message. row is negative if the
// message is not a row.
func (x *Writer) headers(o *outgoing, seq, row int64, sub uint16) {
	for _, h := range x.c.headers {
		switch h {
		case headerSeq:
			x.s.AddNumber(headername.Seq, seq)
			if sub > 0 {
				x.s.AddNumber(headername.Sub, int64(sub))
			}
		case headerGTID:
			if x.txn != o.e.Txn {
				x.transaction(o.e.Txn)
			}
			if len(x.gtid) > 0 {
				x.s.AddHeader(x.gtidHeader, x.gtid, false)
			}
		case headerRow:
			if row >= 0 {
				x.s.AddNumber(headername.Row, row)
			}
		case headerTables:
			if o.p == nil {
				x.s.AddHeader(headername.Tables, x.statementTables(o.e), false)
			}
		default:
			if h == headerExtra {
				x.s.AddHeaders(x.nullHeaders(o), x.c.extraHeaders...)
			} else if h != headerTable || o.p != nil {
				x.s.AddHeader(headername.Optional[h], x.headerValue(h, o), x.nullHeaders(o))
			}
		}
	}
}

// headerValue returns the value of a header that is off by default.
func (x *Writer) headerValue(h header, o *outgoing) []byte {
	switch e := o.e; h {
	case headerDestination:
		return x.c.destination
	case headerSchema:
		if o.p == nil {
			return []byte(e.Schema)
		}
		return o.p.schema
	case headerTable:
		return o.p.tableName
	case headerOp:
		return o.op
	case headerPosition:
		if x.at != e {
			x.at, x.pos = e, inttext.AppendUint(append(append(x.pos[:0], e.File...), ':'), e.Start)
		}
		return x.pos
	case headerCommitTime:
		if x.txn != e.Txn {
			x.transaction(e.Txn)
		}
		return x.commit
	}
	return x.encoding.epoch
}

// statementTables returns the value of headername.Tables.
func (x *Writer) statementTables(e *event.Event) []byte {
	if x.about == e {
		return x.tables
	}
	x.about = e
	if limit := x.encoding.ddlTo.Load().limit; limit > 0 {
		// Every piece of a split message repeats this header.
		x.tables = codec.AppendTablesWithin(nil, e.Stmt, limit/4)
	} else {
		x.tables = codec.AppendTables(nil, e.Stmt)
	}
	return x.tables
}

// transaction writes the values that a transaction's messages share.
func (x *Writer) transaction(t *event.Txn) {
	buf := x.gtid[:0]
	switch {
	case t.Snapshot != nil:
		x.gtidHeader, buf = headername.Snapshot, t.Snapshot.Append(buf)
	case !t.GTID.IsZero():
		x.gtidHeader, buf = headername.GTID, t.GTID.Append(buf)
	case t.Evidence.OriginalTime && x.encoding.origins:
		x.gtidHeader, buf = headername.Origin, inttext.AppendInt(append(inttext.AppendUint(buf, uint64(t.ServerID)), ':'), t.Time)
	}
	x.txn, x.gtid = t, buf
	if x.c.commitTime {
		x.commit = inttext.AppendInt(x.commit[:0], t.Time)
	}
}

// ParseOrigin parses the value of headername.Origin. It returns zero for any other text.
func ParseOrigin(text string) event.Origin {
	server, commit, _ := strings.Cut(text, ":")
	id, idErr := strconv.ParseUint(server, 10, 32)
	at, atErr := strconv.ParseInt(commit, 10, 64)
	if idErr != nil || atErr != nil || at <= 0 {
		return event.Origin{}
	}
	return event.Origin{ServerID: uint32(id), Commit: at}
}
