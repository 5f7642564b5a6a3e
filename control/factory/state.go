package factory

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"path/filepath"
	"strings"

	"github.com/binlogmq/binlogmq/bridge/encode"
	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/meta"
	"github.com/binlogmq/binlogmq/meta/file"
	"github.com/binlogmq/binlogmq/meta/mysql"
	"github.com/binlogmq/binlogmq/meta/zookeeper"
)

// OpenState opens the state store for writing, without joining a cluster. A
// directory is locked now; other stores are protected by leases.
func OpenState(cfg *config.Config, log *slog.Logger) (meta.Backend, error) {
	if cfg.Meta.MySQL != nil {
		return openMySQL(cfg, log, nil)
	}
	if cfg.Meta.ZooKeeper == nil {
		if err := checkWorkingDirectory(cfg); err != nil {
			return nil, err
		}
		return file.Open(stateDirectory(cfg))
	}
	return openZooKeeper(cfg, log, func(*zookeeper.Options) {})
}

// JoinState opens the state store for a process that runs destinations, and
// registers the process in the cluster if there is one.
func JoinState(cfg *config.Config, log *slog.Logger) (meta.Backend, error) {
	if cfg.Meta.MySQL != nil {
		return openMySQL(cfg, log, cfg.DestinationNames())
	}
	if cfg.Meta.ZooKeeper == nil {
		return OpenState(cfg, log)
	}
	return openZooKeeper(cfg, log, func(o *zookeeper.Options) {
		o.Destinations = cfg.DestinationNames()
		sources := map[string]string{}
		for _, d := range cfg.Destinations {
			sources[d.Name] = d.Source.Address[0]
		}
		if k := cfg.Canal; k != nil && k.ZooKeeperRoot != "off" {
			o.Canal = &zookeeper.Canal{Root: k.ZooKeeperRoot, Address: k.Advertise, Sources: sources}
		}
	})
}

func openZooKeeper(cfg *config.Config, log *slog.Logger, more func(*zookeeper.Options)) (meta.Backend, error) {
	z := cfg.Meta.ZooKeeper
	tls, err := z.TLS.Client()
	if err != nil {
		return nil, fmt.Errorf("meta.zookeeper.%w", err)
	}
	o := zookeeper.Options{MetaZooKeeper: *z, Deployment: cfg.Deployment, TLSConfig: tls, Logger: log}
	if z.Auth != nil {
		if o.PasswordFunc, err = secretFile("meta.zookeeper.auth.password_file", z.Auth.PasswordFile); err != nil {
			return nil, err
		}
	}
	more(&o)
	return zookeeper.Open(o)
}

// ReadState opens the state store for reading, without a lock. It returns nil
// if the store does not exist yet.
func ReadState(cfg *config.Config) (meta.Backend, error) {
	if cfg.Meta.Shared() {
		return OpenState(cfg, nil)
	}
	if err := checkWorkingDirectory(cfg); err != nil {
		return nil, err
	}
	s, err := file.OpenReadOnly(stateDirectory(cfg))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	return s, nil
}

func stateDirectory(cfg *config.Config) string {
	dir := cfg.Meta.File.Directory
	if abs, err := filepath.Abs(dir); err == nil {
		return abs
	}
	return dir
}

// StateLocation returns the absolute directory, the database or the ZooKeeper
// path of the state.
func StateLocation(cfg *config.Config) string {
	if z := cfg.Meta.ZooKeeper; z != nil {
		return fmt.Sprintf("ZooKeeper, %s/%s", z.Root, cfg.Deployment)
	}
	if m := cfg.Meta.MySQL; m != nil {
		return fmt.Sprintf("MySQL, %s/%s, deployment %s", strings.Join(m.Address, ","), m.Database, cfg.Deployment)
	}
	return stateDirectory(cfg)
}

// ExplainLostState adds where the state was expected to a SINK_STATE_LOST error. After a
// move to another machine, it is often only somewhere else.
func ExplainLostState(cfg *config.Config, err error) error {
	stop, ok := errors.AsType[*encode.StopError](err)
	if !ok || errcode.Of(err) != errcode.SinkStateLost {
		return err
	}
	key := "meta.file.directory"
	if cfg.Meta.Shared() {
		key = "meta"
	}
	explained := *stop
	explained.Fix = fmt.Sprintf("if the state has moved, correct %s (now %s) and restart, or else %s", key, StateLocation(cfg), stop.Fix)
	return &explained
}

// ExplainStateTimeout adds the likely cause to a timeout of the state store.
func ExplainStateTimeout(cfg *config.Config, err error) error {
	if z := cfg.Meta.ZooKeeper; z != nil && errors.Is(err, context.DeadlineExceeded) {
		if errcode.Of(err) == errcode.StateAccess {
			err = context.DeadlineExceeded // one code is enough
		}
		return errcode.StateUnreachable.Errorf("ZooKeeper at %s is unreachable: %w", strings.Join(z.Servers, ", "), err).
			WithFix("check meta.zookeeper (servers, tls, auth) and the quorum")
	}
	return err
}

// CopiesDocuments reports whether a store is known not to retain the data of a document.
// An embedding program's own store may.
func CopiesDocuments(store meta.Documents) bool {
	switch store.(type) {
	case *file.Store, *mysql.Store, *zookeeper.Store:
		return true
	}
	return false
}
