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
	"github.com/binlogmq/binlogmq/control/factory"
	"github.com/binlogmq/binlogmq/control/recovery"
	"github.com/binlogmq/binlogmq/control/recovery/executor"
	"github.com/binlogmq/binlogmq/control/state"
	"github.com/binlogmq/binlogmq/event"
	canalfilter "github.com/binlogmq/binlogmq/internal/lib/canal/filter"
	canalzk "github.com/binlogmq/binlogmq/internal/lib/canal/zk"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/internal/lib/syntax/userfile"
	"github.com/binlogmq/binlogmq/meta"
	"github.com/binlogmq/binlogmq/meta/zookeeper"
)

const maxCanalMetaBytes = 1 << 20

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
		err = errcode.Errorf("%s has cursors of %d clients", origin, len(clients)).WithFix("choose the one for the sink with --clients")
	}
	if err != nil {
		return errcode.CLIImportInvalid.Wrap(err)
	}
	return o.editCursors(ctx, d, func(x *executor.Executor, editor recovery.Editor, saved *state.Saved) (*proposal, error) {
		if err := requireSettled(ctx, x, saved); err != nil {
			return nil, err
		}
		source, err := factory.NewReader(d, factory.SourceState{History: x.History, Skips: saved.Skips}, o.Log, factory.SideReader())
		if err != nil {
			return nil, err
		}
		added, err := o.locateClients(ctx, source, saved, clients, from.Sink)
		if err != nil {
			return nil, err
		}
		plan, err := editor.ImportPositions(added)
		if err != nil {
			return nil, errcode.CLIImportConflict.Wrap(err)
		}
		for _, ignored := range plan.Ignored {
			o.printf("Ignoring the cursor of %s.", ignored)
		}
		w, err := x.CountImport(ctx, source, plan)
		if err != nil {
			return nil, errcode.CLIImportConflict.Wrap(err)
		}
		o.printf("Canal must no longer serve these clients.")
		return &proposal{w, fmt.Sprintf("Cursors imported: %d.", len(added))}, nil
	})
}

// requireSettled fails unless the binlog alone gives the ordinals between the saved cursors.
func requireSettled(ctx context.Context, x *executor.Executor, saved *state.Saved) error {
	for _, s := range saved.Subscriptions {
		if s.Record == nil && s.Err != nil {
			return s.Err
		}
	}
	if _, err := x.Snapshots.Floor(ctx); err != nil {
		return err
	}
	if n, _ := x.Snapshots.Pending(); n > 0 {
		return errcode.CLISnapshotActive.Errorf("pipeline %s has %d pending snapshot chunks", saved.Name, n).
			WithFix("let binlogmq run until snapshot status shows none, stop it, and rerun the command")
	}
	return nil
}

// locateClients finds the binlog position of each client that has no cursor yet.
func (o *Operator) locateClients(ctx context.Context, source *connector.Connector, saved *state.Saved, clients []canalzk.ClientData, sink string) (added []recovery.ImportedPosition, err error) {
	for _, c := range clients {
		p := recovery.ImportedPosition{Filter: c.Filter}
		p.ID = meta.Identity{Destination: saved.Name, Client: strconv.Itoa(int(c.ID))}
		if sink != "" {
			p.ID, p.Filter = state.SinkID(saved.Name, sink), ""
		}
		if s := saved.Find(p.ID.Client); s.Record != nil && !s.Forgotten() {
			o.printf("%s already has a cursor, which is kept.", p.ID)
			continue
		}
		if p.At, err = locate(ctx, source, &c.Cursor); err != nil {
			return nil, errcode.CLIImportInvalid.Wrap(fmt.Errorf("client %d: %w; to omit this client, list the others with --clients", c.ID, err))
		}
		o.printf("%s\n  Canal position  %s:%d\n  new position    %s", p.ID, c.Cursor.File, c.Cursor.Offset, state.PositionText(p.At))
		if _, err := canalfilter.New(p.Filter); err != nil {
			o.printf("  The client must subscribe with another filter: %v", err)
			p.Filter = ""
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
			err = errcode.Errorf("the file belongs to Canal's destination %q, not %q", of, destination).WithFix("pass --canal-destination")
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
		ensemble := config.MetaZooKeeper{Servers: strings.Split(servers, ","), SessionTimeout: config.Duration(10 * time.Second)}
		store, err = zookeeper.Open(zookeeper.Options{MetaZooKeeper: ensemble})
	case cfg.Meta.ZooKeeper != nil:
		var opened meta.Backend
		if opened, err = factory.OpenState(cfg, nil); err == nil {
			store = opened.(*zookeeper.Store)
		}
	default:
		return nil, "", errcode.New("the location of Canal's cursors is unknown").WithFix("pass --zookeeper HOST:PORT or --from conf/DESTINATION/meta.dat")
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
		return nil, "", errcode.Errorf("%s/running shows an active Canal server at %s", where, running).WithFix("stop it first")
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
	for text := range strings.SplitSeq(only, ",") {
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
		return event.Position{}, errcode.Errorf("the cursor %s:%d does not identify an event (serverId %d, timestamp %d), so it cannot be verified against the binlog",
			c.File, c.Offset, c.ServerID, c.Timestamp.UnixMilli()).
			WithFix("if you know the position, pass its file and offset to the --at flag of binlogmq cursor set")
	}
	return src.Locate(ctx, connector.ForeignPosition{File: c.File, Offset: uint64(c.Offset), Time: uint32(seconds), ServerID: uint32(c.ServerID)})
}
