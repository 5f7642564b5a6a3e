package engine

import (
	"context"
	"crypto/tls"
	"fmt"
	"os"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/internal/lib/auth/credential"
	"github.com/binlogmq/binlogmq/internal/lib/cluster"
)

func (e *Engine) serveAdmin() (*admin.Server, error) {
	tlsConfig, err := loadAdminFiles(e.scope.soft, &e.cfg.Admin)
	if err != nil {
		return nil, err
	}
	return admin.Serve(admin.Options{
		Address: e.cfg.Admin.Listen, TLS: tlsConfig, Report: e.Status, Tables: e.tables, Snapshots: e, Controller: controller{e}, Logger: e.log,
		Access: func() admin.Access { return adminAccess(&e.current.Load().Admin) },
	})
}

// controller adds what the admin server needs in a cluster, without adding it to the engine's API.
type controller struct{ *Engine }

// Rollout is the verdict of the rollout probe.
func (c controller) Rollout() error { return c.member.rollout.verdict() }

// Peers returns nil unless this node answers for the cluster.
func (c controller) Peers() *cluster.Client {
	if !c.member.advertises() {
		return nil
	}
	var certificate string
	if c.cfg.Admin.TLS != nil {
		certificate = c.cfg.Admin.TLS.Cert
	}
	return &cluster.Client{
		View:       c.member.view,
		MaxSilence: cluster.MaxSilence,
		TLS: func(host string) (*tls.Config, error) {
			return credential.AdminTLS(host, os.Getenv(credential.AdminCAVariable), certificate)
		},
	}
}

// loadAdminFiles verifies that the token is readable, and loads the certificate.
func loadAdminFiles(ctx context.Context, a *config.Admin) (*tls.Config, error) {
	if a.Listen == "" {
		return nil, nil
	}
	if token := adminAccess(a).Token; token != nil {
		if _, err := token(ctx); err != nil {
			return nil, err
		}
	}
	tlsConfig, err := a.TLS.Server()
	if err != nil {
		return nil, fmt.Errorf("admin: %w", err)
	}
	return tlsConfig, nil
}

func adminAccess(a *config.Admin) admin.Access {
	access := admin.Access{ReadOnly: a.ReadOnly, Pprof: a.Pprof}
	if a.HasToken() {
		access.Token = credential.From("admin.token_file", a.Token.Reveal(), a.TokenFile)
	}
	return access
}
