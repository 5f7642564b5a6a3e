package operator

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/connector"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/control/factory"
	"github.com/binlogmq/binlogmq/internal/control/state"
	canalfilter "github.com/binlogmq/binlogmq/internal/lib/canal/filter"
	canalzk "github.com/binlogmq/binlogmq/internal/lib/canal/zk"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/internal/lib/syntax/userfile"
	"github.com/binlogmq/binlogmq/meta"
	"github.com/binlogmq/binlogmq/meta/zookeeper"
)

const (
	commandReader     = 1000 // gives the import its own replica identity
	maxCanalMetaBytes = 1 << 20
)

// CanalImport selects the cursors to import from Canal.
type CanalImport struct {
	File        string // path of meta.dat
	ZooKeeper   string // comma-separated servers; default: meta.zookeeper
	Destination string // Canal's name for it; default: the same name
	Clients     string // comma-separated IDs; default: all
	Sink        string // takes over the cursor of one client
}

// ImportCanal lets Canal's clients, or a sink, resume at Canal's cursors.
//
// Canal saves the last acknowledged event, which must match the binlog exactly.
// All cursors share one numbering, so the changes between them are counted.
func (o *Operator) ImportCanal(ctx context.Context, d *config.Destination, from CanalImport) error {
	clients, origin, err := readCanal(ctx, o.Config, cmp.Or(from.Destination, d.Name), from.File, from.ZooKeeper)
	if err == nil {
		clients, err = pickClients(clients, from.Clients, origin)
	}
	if err == nil && from.Sink != "" && len(clients) > 1 {
		err = fmt.Errorf("%s has cursors of %d clients; fix: choose the one for the sink with --clients", origin, len(clients))
	}
	if err != nil {
		return errcode.CLIImportInvalid.Wrap(err)
	}
	return o.edit(ctx, d.Name, func(store meta.Backend, _ meta.Lease) error {
		return o.importClients(ctx, store, d, clients, from.Sink)
	})
}

func (o *Operator) importClients(ctx context.Context, store state.Store, d *config.Destination, clients []canalzk.ClientData, sink string) error {
	saved, err := state.ListCursors(ctx, store, d.Name)
	if err = errors.Join(err, saved.Err()); err != nil {
		return err
	}
	skips := saved.Skips()
	source, err := factory.NewReader(d, factory.SourceState{History: state.NewHistory(store, d.Name), Skips: skips}, o.Log, commandReader)
	if err != nil {
		return err
	}
	snapshots := state.NewSnapshotLog(store, d.Name)
	if _, err := snapshots.Floor(ctx); err != nil {
		return err
	}
	if n, _ := snapshots.Pending(); n > 0 {
		return errcode.CLISnapshotActive.Errorf("destination %s has %d pending snapshot chunks; fix: run binlogmq until snapshot status shows none, stop it, and rerun the command", d.Name, n)
	}
	added, err := o.locateClients(ctx, source, d, saved, clients, sink)
	if err != nil {
		return err
	}
	all := slices.Clone(added)
	numbering := meta.Numbering{ID: saved.Numbering(), Capture: state.Capture(d.Tables, d.Versioned), Detached: len(saved) > 0}
	for _, c := range saved {
		if c.Attached {
			all = append(all, &cursorPosition{id: c.ID, at: c.Record.Cursor.Position, known: true, ordinal: c.Ordinal()})
			numbering = c.Record.Numbering
		}
	}
	if err := numberPositions(ctx, source, withoutAbandoned(d, all, added[0].at.ServerUUID, o.Out)); err != nil {
		return errcode.CLIImportConflict.Wrap(err)
	}
	for _, p := range added {
		if snapshots.Lacks(p.ordinal) {
			return errcode.CLIImportConflict.Errorf("%s would resume before snapshot rows that are no longer saved; fix: first move all cursors there: binlogmq cursor set --at %s:%d", p.id, p.at.File, p.at.Offset)
		}
	}
	o.printf("Canal must no longer serve these clients.")
	if err := o.Confirm(); err != nil {
		return err
	}
	for _, p := range added {
		r := &meta.Record{Cursor: event.Cursor{Position: p.at, Ordinal: p.ordinal}, Filter: p.filter, SavedAt: time.Now(), Skips: skips, Numbering: numbering}
		if err := store.Save(ctx, p.id, r); err != nil {
			return err
		}
	}
	o.printf("Cursors imported: %d.", len(added))
	return nil
}

// locateClients finds the binlog position of each client that has no cursor yet.
func (o *Operator) locateClients(ctx context.Context, source *connector.Connector, d *config.Destination, saved state.Cursors, clients []canalzk.ClientData, sink string) (added []*cursorPosition, err error) {
	for _, c := range clients {
		p := &cursorPosition{id: meta.Identity{Destination: d.Name, Client: strconv.Itoa(int(c.ID))}, filter: c.Filter}
		if sink != "" {
			p.id, p.filter = state.SinkID(d.Name, sink), ""
		}
		if c := saved.Find(p.id); c != nil && !c.Forgotten() {
			o.printf("%s already has a cursor, which is kept.", p.id)
			continue
		}
		if p.at, err = locate(ctx, source, &c.Cursor); err != nil {
			return nil, errcode.CLIImportInvalid.Wrap(fmt.Errorf("client %d: %w; to omit this client, list the others with --clients", c.ID, err))
		}
		o.printf("%s\n  Canal position  %s:%d\n  new position    %s", p.id, c.Cursor.File, c.Cursor.Offset, state.PositionText(p.at))
		if _, err := canalfilter.New(p.filter); err != nil {
			o.printf("  The client must subscribe with another filter: %v", err)
			p.filter = ""
		}
		added = append(added, p)
	}
	if len(added) == 0 {
		return nil, errcode.CLINotFound.New("every client already has a cursor, so there is nothing to import")
	}
	return added, nil
}

// readCanal reads Canal's cursors from a meta.dat file or from ZooKeeper.
func readCanal(ctx context.Context, cfg *config.Config, destination, from, servers string) (clients []canalzk.ClientData, where string, err error) {
	if from != "" {
		data, err := userfile.Read(from, maxCanalMetaBytes)
		if err != nil {
			return nil, "", err
		}
		of, clients, err := canalzk.ParseMetaFile(data)
		if err == nil && of != destination {
			err = fmt.Errorf("the file belongs to Canal's destination %q, not %q; fix: pass --canal-destination", of, destination)
		}
		if err != nil {
			return nil, "", fmt.Errorf("%s: %w", from, err)
		}
		return clients, from, nil
	}
	root := canalzk.Root
	if k := cfg.Canal; k != nil && k.ZooKeeperRoot != "off" {
		root = cmp.Or(k.ZooKeeperRoot, root)
	}
	var store *zookeeper.Store
	switch {
	case servers != "":
		store, err = zookeeper.Open(zookeeper.Options{Servers: strings.Split(servers, ",")})
	case cfg.Meta.ZooKeeper != nil:
		var opened meta.Backend
		if opened, err = factory.OpenState(cfg, nil); err == nil {
			store = opened.(*zookeeper.Store)
		}
	default:
		return nil, "", errors.New("the location of Canal's cursors is unknown; fix: pass --zookeeper HOST:PORT or --from conf/DESTINATION/meta.dat")
	}
	if err != nil {
		return nil, "", err
	}
	ctx, cancel := context.WithTimeout(ctx, state.Timeout)
	defer cancel()
	clients, running, err := store.CanalClients(ctx, root, destination)
	if err = errors.Join(err, store.Close()); err != nil {
		return nil, "", err
	}
	where = "ZooKeeper's " + canalzk.Destination(root, destination)
	if running != "" {
		return nil, "", fmt.Errorf("%s/running shows an active Canal server at %s; fix: stop it first", where, running)
	}
	return clients, where, nil
}

// pickClients keeps the listed clients, or all if the list is empty.
func pickClients(clients []canalzk.ClientData, only, where string) ([]canalzk.ClientData, error) {
	if len(clients) == 0 {
		return nil, fmt.Errorf("%s has no client cursors", where)
	}
	if only == "" {
		return clients, nil
	}
	var out []canalzk.ClientData
	for _, text := range strings.Split(only, ",") {
		id, err := strconv.ParseInt(strings.TrimSpace(text), 10, 16)
		if err != nil {
			return nil, errcode.CLIUsage.Errorf("--clients: %q is not a client ID", text)
		}
		i := slices.IndexFunc(clients, func(c canalzk.ClientData) bool { return c.ID == int16(id) })
		if i < 0 {
			return nil, fmt.Errorf("%s has no cursor of client %d", where, id)
		}
		out = append(out, clients[i])
	}
	return out, nil
}

// locate finds the event of a Canal cursor in the binlog.
func locate(ctx context.Context, src *connector.Connector, c *canalzk.CursorData) (event.Position, error) {
	seconds := c.Timestamp.Unix()
	if c.ServerID < 1 || c.ServerID > math.MaxUint32 || seconds < 1 || seconds > math.MaxUint32 || c.File == "" {
		return event.Position{}, fmt.Errorf("the cursor %s:%d does not identify an event (serverId %d, timestamp %d), so it cannot be verified against the binlog; "+
			"fix: if you know the position, use: binlogmq cursor set --at FILE:OFFSET", c.File, c.Offset, c.ServerID, c.Timestamp.UnixMilli())
	}
	return src.Locate(ctx, connector.Mark{File: c.File, Offset: uint64(c.Offset), Time: uint32(seconds), ServerID: uint32(c.ServerID)})
}
