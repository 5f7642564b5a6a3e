package connector

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"net"
	"os"
	"sync/atomic"
	"time"

	"github.com/go-mysql-org/go-mysql/mysql"

	"github.com/binlogmq/binlogmq/connector/binlog"
	"github.com/binlogmq/binlogmq/connector/internal/source"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
)

// readGuard is the reading side of a dump connection. The deadline runs while we
// wait for bytes and at no other time: back-pressure must not look like a lost link.
type readGuard struct {
	nc      net.Conn
	timeout time.Duration
	ctx     context.Context
	n       *counter

	// idle, if set, runs before each wait and after each wake. It reports whether it
	// did any work, which does not count toward the timeout.
	idle  func() (bool, error)
	woken atomic.Bool
}

func (g *readGuard) Read(p []byte) (int, error) {
	now := time.Now()
	for until := now.Add(g.timeout); ; now = time.Now() {
		if g.idle != nil {
			g.woken.Store(false)
			if worked, err := g.idle(); err != nil {
				return 0, err
			} else if worked {
				until = until.Add(time.Since(now))
			}
		}
		// This overwrites the deadline of an earlier cancellation or wake, so check both.
		_ = g.nc.SetReadDeadline(until)
		if err := g.ctx.Err(); err != nil {
			return 0, err
		}
		if g.woken.Load() {
			continue
		}
		n, err := g.nc.Read(p)
		g.n.add(n)
		if !errors.Is(err, os.ErrDeadlineExceeded) || g.ctx.Err() != nil {
			return n, err
		}
		if n == 0 && g.idle != nil && time.Now().Before(until) {
			continue // woken
		}
		return n, errcode.SourceUnreachable.Errorf("no event or heartbeat from %s for %v: %w; fix: check the network and the server", g.nc.RemoteAddr(), g.timeout, err)
	}
}

// wake ends the wait for bytes, without any harm. It may be called from any goroutine.
func (g *readGuard) wake() {
	g.woken.Store(true)
	_ = g.nc.SetReadDeadline(time.Unix(1, 0))
}

// prepareDump sets the session variables that the dump thread reads.
func (c *Connector) prepareDump(ctx context.Context, s *source.Session, sv *source.Server, id identity, pos event.Position) error {
	ns := c.opt.Heartbeat.Nanoseconds()
	statements := []string{
		// The server verifies nothing: ask for checksums and verify them here.
		"SET @source_binlog_checksum='CRC32', @master_binlog_checksum='CRC32'",
		fmt.Sprintf("SET @source_heartbeat_period=%d, @master_heartbeat_period=%d", ns, ns),
		fmt.Sprintf("SET @replica_uuid='%s', @slave_uuid='%s'", id.uuid, id.uuid),
		// A full ring stops our reading for longer than the usual minute.
		"SET SESSION net_write_timeout=86400, net_read_timeout=86400",
	}
	if sv.MariaDB {
		statements = append(statements, "SET @mariadb_slave_capability=4")
		if !pos.GTIDs.IsEmpty() {
			statements = append(statements,
				"SET @slave_connect_state='"+pos.GTIDs.ConnectState()+"'",
				"SET @slave_gtid_strict_mode=1", "SET @slave_gtid_ignore_duplicates=0")
		}
	}
	for _, q := range statements {
		if _, err := s.Query(ctx, q); err != nil {
			return err
		}
	}
	return nil
}

// dump turns the session into a dump connection that starts after pos. Without
// GTIDs, the offset must be below 4 GiB.
func (c *Connector) dump(ctx context.Context, s *source.Session, sv *source.Server, id identity, pos event.Position) error {
	if err := c.prepareDump(ctx, s, sv, id, pos); err != nil {
		return err
	}
	nc := s.NetConn()
	_ = nc.SetDeadline(time.Now().Add(c.opt.DialTimeout))
	defer func() { _ = nc.SetWriteDeadline(time.Time{}) }()
	if sv.HasSafeReplicaList() {
		if err := register(s, id); err != nil {
			return fmt.Errorf("%s: %w: %w", s.Address, errRegister, err)
		}
	}
	c.log.Debug("requesting binlog", "address", s.Address, "server_id", id.serverID, "registered", sv.HasSafeReplicaList(),
		"file", pos.File, "offset", pos.Offset, "gtids", pos.GTIDs.String())
	return requestBinlog(s, sv, id, pos, flagAnnotateOrHeartbeatV2)
}

// probeDump returns the error, if any, with which the server rejects a dump
// from pos. It does not register, and the dump ends with the binlog, so nothing
// remains on the server.
func (c *Connector) probeDump(ctx context.Context, addr string, sv *source.Server, id identity, pos event.Position) error {
	s, err := c.dialSame(ctx, addr, sv)
	if err != nil {
		return err
	}
	defer s.Close()
	if err := c.prepareDump(ctx, s, sv, id, pos); err != nil {
		return err
	}
	defer s.InterruptOn(ctx)()
	if err := requestBinlog(s, sv, id, pos, flagNonBlocking); err != nil {
		return err
	}
	for stream := c.stream(ctx, s, nil); ; {
		if raw, err := next(stream); err != nil || raw.Type == binlog.TypeFormatDescription {
			return err
		}
	}
}

// requestBinlog sends the dump command.
func requestBinlog(s *source.Session, sv *source.Server, id identity, pos event.Position, flags uint16) error {
	s.Conn.ResetSequence()
	var cmd []byte
	if sv.MariaDB || pos.GTIDs.IsEmpty() {
		file, offset := pos.File, pos.Offset
		if sv.MariaDB && !pos.GTIDs.IsEmpty() {
			file, offset = "", 4 // @slave_connect_state gives the position
		}
		if offset > math.MaxUint32 {
			return fmt.Errorf("offset %d does not fit into the dump command", offset)
		}
		cmd = append(make([]byte, 4, 64), mysql.COM_BINLOG_DUMP)
		cmd = binary.LittleEndian.AppendUint32(cmd, uint32(offset))
		cmd = binary.LittleEndian.AppendUint16(cmd, flags)
		cmd = binary.LittleEndian.AppendUint32(cmd, id.serverID)
		cmd = append(cmd, file...)
	} else {
		set, _ := pos.GTIDs.AppendBinary(nil)
		cmd = append(make([]byte, 4, 64+len(set)), mysql.COM_BINLOG_DUMP_GTID)
		cmd = binary.LittleEndian.AppendUint16(cmd, flags)
		cmd = binary.LittleEndian.AppendUint32(cmd, id.serverID)
		cmd = binary.LittleEndian.AppendUint32(cmd, 0) // no file name
		cmd = binary.LittleEndian.AppendUint64(cmd, 4)
		cmd = binary.LittleEndian.AppendUint32(cmd, uint32(len(set)))
		cmd = append(cmd, set...)
	}
	if err := s.Conn.WritePacket(cmd); err != nil {
		return fmt.Errorf("%s: request binlog: %w", s.Address, err)
	}
	return nil
}

// flagNonBlocking ends a dump at the end of the binlog.
const flagNonBlocking = 0x01

// flagAnnotateOrHeartbeatV2 is, of the dump command's flags, MariaDB's
// BINLOG_SEND_ANNOTATE_ROWS_EVENT (without those events offsets could not be counted while
// LogPos is 0) and MySQL's USE_HEARTBEAT_EVENT_V2 (its offsets have 64 bits).
const flagAnnotateOrHeartbeatV2 = 0x02

// register adds us to SHOW REPLICAS. The command's user and password stay empty,
// because every account with REPLICATION SLAVE could read them.
func register(s *source.Session, id identity) error {
	cmd := append(make([]byte, 4, 128), mysql.COM_REGISTER_SLAVE)
	cmd = binary.LittleEndian.AppendUint32(cmd, id.serverID)
	cmd = append(cmd, byte(len(id.host)))
	cmd = append(cmd, id.host...)
	cmd = append(cmd, 0, 0) // user, password
	cmd = binary.LittleEndian.AppendUint16(cmd, 0)
	cmd = binary.LittleEndian.AppendUint32(cmd, 0)
	cmd = binary.LittleEndian.AppendUint32(cmd, 0)
	s.Conn.ResetSequence()
	if err := s.Conn.WritePacket(cmd); err != nil {
		return err
	}
	_, err := s.Conn.ReadOKPacket()
	return err
}

// stream returns the event stream of a session on which dump has been called.
func (c *Connector) stream(ctx context.Context, s *source.Session, n *counter) *binlog.Stream {
	return c.packetStream(c.guard(ctx, s, n))
}

func (c *Connector) guard(ctx context.Context, s *source.Session, n *counter) *readGuard {
	return &readGuard{nc: s.NetConn(), timeout: c.opt.ReadTimeout, ctx: ctx, n: n}
}

func (c *Connector) packetStream(g *readGuard) *binlog.Stream {
	st := binlog.NewStream(g)
	st.Limit(c.opt.MaxEvent)
	st.OnLarge(c.onLarge)
	return st
}
