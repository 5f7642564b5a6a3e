package factory

import (
	"context"
	"fmt"
	"log/slog"
	"time"

	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/meta"
	"github.com/binlogmq/binlogmq/meta/mysql"
)

// openMySQL joins the cluster if it is given destinations.
func openMySQL(cfg *config.Config, log *slog.Logger, destinations []string) (meta.Backend, error) {
	m := cfg.Meta.MySQL
	tls, err := m.TLS.Client()
	if err != nil {
		return nil, fmt.Errorf("meta.mysql.%w", err)
	}
	password, err := mysqlPassword("meta.mysql", m.User, m.PasswordFile, m.AWSIAM)
	if err != nil {
		return nil, err
	}
	return mysql.Open(mysql.Options{
		MetaMySQL: *m, TLSConfig: tls, PasswordFunc: password, Origin: mysqlOrigin(m.TLS, m.AWSIAM),
		Deployment: cfg.Deployment, Destinations: destinations, Logger: log,
	}), nil
}

// CheckStateDatabase checks the privileges and state of a MySQL store, and
// returns its unsafe durability settings. Other stores pass.
func CheckStateDatabase(ctx context.Context, cfg *config.Config, store meta.Backend) (unsafe []string, err error) {
	if s, ok := store.(*mysql.Store); ok {
		return s.Check(ctx, cfg.DestinationNames())
	}
	return nil, nil
}

// StateEncryption is [mysql.Store.Encryption]. Other stores have no summary.
func StateEncryption(ctx context.Context, store meta.Backend) (summary, fix string, err error) {
	if s, ok := store.(*mysql.Store); ok {
		return s.Encryption(ctx)
	}
	return "", "", nil
}

// IdleSaveInterval returns the value for server.Options. A state database can
// feed the source through replication, so comparing addresses would not suffice.
func IdleSaveInterval(store meta.Backend) time.Duration {
	if _, ok := store.(*mysql.Store); ok {
		return 30 * time.Second
	}
	return 0
}
