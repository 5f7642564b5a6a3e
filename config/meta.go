package config

// Meta configures the state store for cursors, schema history and snapshots.
type Meta struct {
	// Keep state in local files.
	File MetaFile `yaml:"file"`
	// How often a moving position is saved. With `0s`, it is saved before each acknowledgement returns.
	SaveInterval Duration `yaml:"save_interval" default:"1s"`
	// Keep state in ZooKeeper instead, for a [cluster](../guide/deployment.md#run-a-cluster).
	// Default: off.
	ZooKeeper *MetaZooKeeper `yaml:"zookeeper"`
	// Keep state in [MySQL tables](../guide/deployment.md#state-in-mysql) instead. A URL can replace the section.
	// Default: off.
	MySQL *MetaMySQL `yaml:"mysql"`
}

// MetaFile keeps cursors in files of a directory.
type MetaFile struct {
	// Locked by one process at a time. Run commands as its owner or as root. A relative path starts at the [working
	// directory](errors.md#state_wrong_directory), so prefer an absolute one.
	// Default: `./data`.
	Directory string `yaml:"directory"`
}

// MetaZooKeeper keeps cursors in ZooKeeper, where nodes share the destinations.
type MetaZooKeeper struct {
	// `host:port` of each server.
	// Required.
	Servers Strings `yaml:"servers"`
	// Time until another node may take over. An owner stops after two thirds of it without contact. ZooKeeper grants 2
	// to 20 ticks, by default 4 to 40 seconds.
	SessionTimeout Duration `yaml:"session_timeout" default:"10s"`
	// Parent of one znode per deployment.
	Root string `yaml:"root" default:"/binlogmq"`
	// This node's display name.
	// Default: host and process ID.
	Node string `yaml:"node"`
	// This node's relative share of pipelines, 0 to 1000. With 0, it takes only those that no other node takes.
	Weight *int `yaml:"weight" default:"1"`
	// How long membership must be stable before a running pipeline moves.
	RebalanceDelay Duration `yaml:"rebalance_delay" default:"10s"`
	// Digest authentication, which [closes the state](../guide/deployment.md#closing-zookeeper-state) to other users. SASL is not
	// supported. `false` leaves it open to every ZooKeeper client.
	// Required.
	Auth *ZooKeeperAuth `yaml:"auth" accepts:"bool" empty:"error"`
	// See [TLS](#tls).
	// Default: off.
	TLS *TLS `yaml:"tls" accepts:"bool" empty:"error"`

	// DisableAuth stands for "auth: false". It allows a nil Auth, which leaves the state to every ZooKeeper client.
	DisableAuth bool `yaml:"-" diff:"auth.off"`
}

// ZooKeeperAuth is ZooKeeper's digest authentication.
type ZooKeeperAuth struct {
	// The user name.
	// Required.
	User string `yaml:"user"`
	// The password.
	Password Secret `yaml:"password"`
	// A [file](../guide/deployment.md#secrets-in-files) with the password.
	PasswordFile string `yaml:"password_file"`
}
