package zookeeper

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/go-zookeeper/zk"

	canalzk "github.com/binlogmq/binlogmq/internal/lib/canal/zk"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/meta"
)

// CanalClient is the ID, filter and cursor that Canal has saved for a client.
type CanalClient = canalzk.ClientData

// CanalClients reads the clients that Canal has saved for a destination under
// root. running is the address of the server that serves it now, if any.
func (s *Store) CanalClients(ctx context.Context, root, destination string) (clients []CanalClient, running string, err error) {
	read := func(at string) (n node, there bool, err error) {
		n, err = s.read(ctx, at)
		if errors.Is(err, zk.ErrNoNode) {
			return n, false, nil
		}
		if err != nil {
			return n, false, s.explain(err, at)
		}
		return n, true, nil
	}
	names, err := s.children(ctx, canalzk.Destination(root, destination))
	if err != nil {
		return nil, "", err
	}
	if n, there, err := read(canalzk.Running(root, destination)); err != nil {
		return nil, "", err
	} else if there {
		r, _ := canalzk.ParseRunning(n.data)
		running = fmt.Sprintf("%q", r.Address)
	}
	for _, name := range names {
		id, ok := clientID(meta.Identity{Client: name})
		if !ok {
			continue
		}
		at := canalzk.Cursor(root, destination, id)
		n, there, err := read(at)
		if err != nil {
			return nil, "", err
		}
		if !there || len(n.data) == 0 { // it has subscribed, and never got anything
			continue
		}
		c := CanalClient{ID: id}
		if c.Cursor, err = canalzk.ParseCursor(n.data); err != nil {
			return nil, "", fmt.Errorf("ZooKeeper node %s cannot be read: %w", at, err)
		}
		if n, _, err = read(canalzk.Filter(root, destination, id)); err != nil {
			return nil, "", err
		}
		c.Filter = string(n.data)
		clients = append(clients, c)
	}
	return clients, running, nil
}

// left returns the error for a client that has a Canal cursor but no saved one.
// Starting at the binlog end would silently skip changes (I3).
func (v *canalView) left(ctx context.Context, id meta.Identity) error {
	n, ok := clientID(id)
	if _, served := v.o.Sources[id.Destination]; !ok || !served {
		return nil
	}
	mark := v.s.dir(id.Destination) + "/canal/" + meta.Escape(id.Client)
	if _, err := v.s.get(ctx, mark); !errors.Is(err, zk.ErrNoNode) {
		return err // its nodes are ours
	}
	at := canalzk.Cursor(v.o.Root, id.Destination, n)
	was, err := v.s.get(ctx, at)
	if errors.Is(err, zk.ErrNoNode) {
		return nil
	}
	if err != nil {
		return err
	}
	if c, err := canalzk.ParseCursor(was.data); err == nil && c.ServerID != 0 { // else it is of an earlier installation of ours, or says nothing
		return errcode.StateCanalCursor.Errorf("Canal has a cursor of %s at %s:%d (%s), but binlogmq has none", id, c.File, c.Offset, c.Timestamp.UTC().Format(time.RFC3339)).
			WithFixf("run binlogmq cursor import-canal; "+
				"or delete the ZooKeeper node %s to start as a new client", at)
	}
	return nil
}
