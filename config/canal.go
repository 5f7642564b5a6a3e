package config

import "github.com/binlogmq/binlogmq/internal/lib/tablefilter"

// Canal serves destinations over Canal's TCP protocol.
type Canal struct {
	// `host:port` to listen on.
	// Required.
	Listen string `yaml:"listen"`
	// Host name or IPv4 address, and port, for cluster clients. A wildcard listener advertises the host's first IPv4
	// address. Requires ZooKeeper.
	// Default: the listen address.
	Advertise string `yaml:"advertise"`
	// Parent of Canal's znodes, or `off`. Canal's clients know only the default. Requires ZooKeeper.
	// Default: `/otter/canal`.
	ZooKeeperRoot string `yaml:"zookeeper_root"`
	// `false` serves clients without a login. Otherwise a listener beyond loopback needs `user`.
	Auth *bool `yaml:"auth" empty:"error"`
	// The login name. Set it together with `password`.
	User string `yaml:"user"`
	// The password, or Canal's hash of it (SHA-1 applied twice, 40 hex digits).
	Password Secret `yaml:"password"`
	// A [file](../guide/deployment.md#secrets-in-files) with the password.
	PasswordFile string `yaml:"password_file"`
	// Accept clear-text passwords, which canal-python and canal-nodejs send.
	AllowClearText bool `yaml:"allow_clear_text"`
	// Encrypt connections. Canal's own clients do not support this.
	// Default: off.
	TLS *ServerTLS `yaml:"tls" accepts:"bool" empty:"error"`
	// Further connections are closed. Up to a quarter may be unauthenticated.
	MaxConnections int `yaml:"max_connections" default:"1000"`
	// Limit for batches in flight to all clients, counted at 1.5 times their entry size.
	Memory Bytes `yaml:"memory" default:"64MiB"`
	// Closes a connection without requests, unless the client sets its own timeout.
	IdleTimeout Duration `yaml:"idle_timeout" default:"1h"`
	// Unit of a client's batch size: `memory` (KiB of entries, as in Canal) or `events`. A batch holds at most 8 MiB,
	// or one larger entry.
	Batch string `yaml:"batch" enum:"memory,events" default:"memory"`
	// With `narrow`, a client sees tables that match both its filter and `tables`. With `replace`, its filter replaces
	// `tables`, except for exclusions.
	Filter string `yaml:"filter" enum:"narrow,replace" default:"narrow"`
	// ENUM and SET values as `ordinal` (index or bit mask) or `label`.
	Enum string `yaml:"enum" enum:"ordinal,label" default:"ordinal"`
	// Time zone of TIMESTAMP values.
	TimeZone string `yaml:"time_zone" default:"UTC"`
}

// widen makes a destination read all tables if Canal clients may replace its
// filter. Exclusions still apply.
func (c *Config) widen() {
	for i := range c.Destinations {
		if d := &c.Destinations[i]; c.replaced(d) && len(d.Tables) > 0 && !(d.widened && d.Tables[0] == tablefilter.All) {
			d.Tables, d.widened = append([]string{tablefilter.All}, d.Tables...), true
		}
	}
}

func (c *Config) replaced(d *Destination) bool {
	return c.Canal != nil && c.Canal.Filter == "replace" && len(d.Sinks) == 0
}

// ClientTables returns the table patterns for a Canal client that sets no filter.
// Nil means all tables that the destination reads.
func (c *Config) ClientTables(d *Destination) []string {
	if !c.replaced(d) || len(d.Tables) == 0 {
		return nil
	}
	return d.Tables[1:]
}
