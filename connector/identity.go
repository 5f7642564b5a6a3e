package connector

import (
	"context"
	"crypto/sha256"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/binlogmq/binlogmq/connector/internal/source"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
)

// identity is the replica identity of one dump connection.
type identity struct {
	slot     int
	serverID uint32
	uuid     string
	host     string // shown by SHOW REPLICAS
}

// identity derives a replica identity that differs between hosts, destinations
// and concurrent readers. It is stable across restarts, so the source drops an
// orphaned connection when its successor arrives.
func (c *Connector) identity(slot int) identity {
	name := fmt.Appendf(nil, "binlogmq\x00%s\x00%s\x00%d", c.host, c.opt.Destination, slot)
	if c.opt.Reader != 0 {
		name = fmt.Appendf(name, "\x00reader %d", c.opt.Reader)
	}
	if c.opt.ServerID != 0 {
		// The source also evicts replicas by UUID, so that must differ too.
		name = fmt.Appendf(name, "\x00%d", c.opt.ServerID)
	}
	sum := sha256.Sum256(name)
	id := [16]byte(sum[:])
	n := uint32(id[0])<<24 | uint32(id[1])<<16 | uint32(id[2])<<8 | uint32(id[3])
	// Chosen IDs are small or derived from addresses; use a rarely used range.
	n = 1<<31 | n>>2
	if c.opt.ServerID != 0 && slot == 0 && c.opt.Reader == 0 {
		n = c.opt.ServerID
	}
	id[6] = id[6]&0x0f | 0x50 // name-based UUID
	id[8] = id[8]&0x3f | 0x80
	host := "binlogmq-" + c.opt.Destination + "@" + c.host
	return identity{slot: slot, serverID: n, uuid: event.FormatUUID(id), host: host[:min(len(host), 60)]}
}

const serverIDRemedy = "set source.server_id to a value that no other server or replica uses"

// checkIdentity fails if the source or a listed replica has our server ID.
func (c *Connector) checkIdentity(ctx context.Context, s *source.Session, sv *source.Server, id identity) error {
	if id.serverID == sv.ID {
		return c.diag.fatal(errcode.SourceServerIDConflict, fmt.Sprintf("server ID %d is the source's own", id.serverID), serverIDRemedy, nil)
	}
	if !sv.HasSafeReplicaList() {
		return nil
	}
	r, err := s.QuerySupported(ctx, "SHOW REPLICAS", "SHOW SLAVE HOSTS")
	if source.Denied(err) {
		return nil // MariaDB requires an admin privilege; evictions reveal a conflict there
	}
	if err != nil {
		return err
	}
	for i := range r.Rows() {
		if n, _ := strconv.ParseUint(r.Named(i, "Server_Id"), 10, 32); uint32(n) != id.serverID {
			continue
		}
		// An entry with our identity is an orphaned connection, not a conflict.
		uuid, host := r.Named(i, "Replica_UUID", "Slave_UUID"), r.Named(i, "Host")
		if uuid != "" && !strings.EqualFold(uuid, id.uuid) || uuid == "" && host != id.host {
			return c.diag.fatal(errcode.SourceServerIDConflict, fmt.Sprintf("server ID %d is in use by another replica (host %q, UUID %q)", id.serverID, host, uuid), serverIDRemedy, nil)
		}
	}
	return nil
}

// detectSilentEviction handles MySQL 5.6, which gives no reason when it evicts
// a replica. Each dump connection tries to take a user lock named after its
// identity. If another connection holds it after our stream ended, that
// connection evicted us.
func (r *reader) detectSilentEviction(ctx context.Context, s *source.Session, sv *source.Server) error {
	if sv.MariaDB || sv.Dialect().Version >= 50700 {
		return nil
	}
	locked, err := s.Query(ctx, "SELECT GET_LOCK('binlogmq-"+r.id.uuid+"', 0)")
	if err == nil && r.streamEnded && locked.Rows() > 0 && locked.Text(0, 0) == "0" {
		return r.countEviction(nil)
	}
	return err
}

// countEviction fails at the third eviction in ten minutes. A single eviction
// can be an overlapping restart.
func (r *reader) countEviction(cause error) error {
	now := time.Now()
	r.evictions = append(r.evictions, now)
	for now.Sub(r.evictions[0]) > 10*time.Minute {
		r.evictions = r.evictions[1:]
	}
	if len(r.evictions) < 3 {
		return nil
	}
	return r.c.diag.fatal(errcode.SourceServerIDConflict,
		fmt.Sprintf("another replica uses our server ID %d or UUID %s; the source closed the stream %d times", r.id.serverID, r.id.uuid, len(r.evictions)),
		"stop the other process, or "+serverIDRemedy, cause)
}
