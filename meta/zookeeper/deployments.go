package zookeeper

import (
	"context"
	"errors"
	"path"

	"github.com/go-zookeeper/zk"

	"github.com/binlogmq/binlogmq/internal/lib/lists"
	"github.com/binlogmq/binlogmq/meta"
)

// OtherDeployments lists the siblings of the root that have destinations. It omits those that are
// closed to this login, which belong to somebody else.
func (s *Store) OtherDeployments(ctx context.Context) (names []string, err error) {
	parent, own := path.Split(s.root)
	siblings, err := s.openChildren(ctx, path.Clean(parent))
	if err != nil {
		return nil, err
	}
	for _, name := range lists.Delete(siblings, own) {
		destinations, err := s.openChildren(ctx, parent+name+"/destinations")
		if err != nil {
			return nil, err
		}
		if len(destinations) > 0 {
			names = append(names, name)
		}
	}
	return names, nil
}

func (s *Store) openChildren(ctx context.Context, at string) ([]string, error) {
	names, err := s.children(ctx, at)
	if errors.Is(err, zk.ErrNoAuth) {
		return nil, nil
	}
	return names, err
}

// OpenDeployment returns the store of another deployment, which joins no cluster. The caller closes it.
func (s *Store) OpenDeployment(name string) (meta.Backend, error) {
	o := s.opt
	o.Deployment = name
	o.Destinations = nil
	o.Canal = nil
	o.Logger = nil
	return Open(o)
}

// Leased reports whether any process owns a destination now.
func (s *Store) Leased(ctx context.Context, destination string) (bool, error) {
	_, err := s.read(ctx, s.owner(destination))
	if err != nil && !errors.Is(err, zk.ErrNoNode) {
		return false, s.explain(err, s.owner(destination))
	}
	return err == nil, nil
}
