package config

import (
	"cmp"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/binlogmq/binlogmq/internal/lib/tablefilter"
)

// MetaMySQL keeps the state in MySQL tables, where nodes share the destinations.
type MetaMySQL struct {
	// Like `source.url`.
	URL Secret `yaml:"url"` // resolving moves its parts to the other fields
	// `host:port` or a socket path. From a list, the writable server is used.
	// Required without a URL.
	Address Strings `yaml:"address"`
	// Needs `CREATE`, `SELECT`, `INSERT`, `UPDATE` and `DELETE` on the database.
	// Required without a URL.
	User string `yaml:"user"`
	// The password.
	Password Secret `yaml:"password"`
	// A [file](../guide/deployment.md#secrets-in-files) with the password.
	PasswordFile string `yaml:"password_file"`
	// Log in to Amazon RDS with [IAM](#aws-iam). Requires `tls`.
	// Default: off.
	AWSIAM *AWSIAM `yaml:"aws_iam"`
	// `false` turns [encryption](../guide/mysql.md#encryption) off. `true` or a [section](#tls) requires it.
	// Default: unverified, if the server offers it.
	TLS *TLS `yaml:"tls" accepts:"bool" empty:"error"`
	// Created if it is missing. Deployments can share it.
	Database string `yaml:"database" default:"binlogmq"`
	// Time until another node may take over, 2 seconds to 5 minutes. An owner stops after two thirds of it without
	// contact.
	LeaseTimeout Duration `yaml:"lease_timeout" default:"10s"`
	// This node's display name.
	// Default: host and process ID.
	Node string `yaml:"node"`
	// This node's relative share of pipelines, 0 to 1000. With 0, it takes only those that no other node takes.
	Weight *int `yaml:"weight" default:"1"`
	// How long membership must be stable before a running pipeline moves.
	RebalanceDelay Duration `yaml:"rebalance_delay" default:"10s"`
	DisableTLS     bool     `yaml:"-" diff:"tls.off"` // as in Source
}

// Shared reports whether several nodes can use the state store.
func (m Meta) Shared() bool { return m.ZooKeeper != nil || m.MySQL != nil }

// login returns the keys that m has in common with a source.
func (m *MetaMySQL) login() *Source {
	return &Source{URL: m.URL, Address: m.Address, User: m.User, Password: m.Password, PasswordFile: m.PasswordFile, AWSIAM: m.AWSIAM, TLS: m.TLS, DisableTLS: m.DisableTLS}
}

func (r *report) normalizeMetaMySQL(key string, m *MetaMySQL) {
	s := m.login()
	r.normalizeLogin(key, s, func(urlKey, database string) {
		m.Database = cmp.Or(m.Database, database)
		r.require(m.Database == database, urlKey, "the URL conflicts with database").withFix("set it in one place")
	})
	m.URL, m.Address, m.User, m.Password, m.TLS = s.URL, s.Address, s.User, s.Password, s.TLS
	m.DisableTLS = s.DisableTLS
}

func (r *report) checkMetaMySQL(key string, m *MetaMySQL) {
	r.checkMySQLLogin(key, m.login())
	valid := utf8.RuneCountInString(m.Database) <= 64 && !strings.HasSuffix(m.Database, " ") &&
		!strings.ContainsFunc(m.Database, func(c rune) bool { return c < ' ' || c > 0xffff })
	r.require(valid, key+".database", "expected a database name of up to 64 characters")
	r.require(!tablefilter.IsSystem(m.Database), key+".database", "must not be a system schema").withFix("use a database such as binlogmq")
	timeout := m.LeaseTimeout.Value()
	r.require(timeout >= 2*time.Second && timeout <= 5*time.Minute, key+".lease_timeout", "must be between 2s and 5m")
	r.require(len(m.Node) <= 255, key+".node", "must not exceed 255 bytes")
	r.require(*m.Weight >= 0 && *m.Weight <= 1000, key+".weight", "must be between 0 and 1000")
	r.require(m.RebalanceDelay > 0, key+".rebalance_delay", "must be positive")
}
