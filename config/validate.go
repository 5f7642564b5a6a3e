package config

import (
	"maps"
	"regexp"
	"slices"
	"strings"
	"time"

	canalzk "github.com/binlogmq/binlogmq/internal/lib/canal/zk"
	"github.com/binlogmq/binlogmq/internal/lib/syntax/condition"
	"github.com/binlogmq/binlogmq/internal/lib/tablefilter"
)

var (
	nameForm      = regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9_-]{0,63}$`)
	zookeeperPath = regexp.MustCompile(`^(/[A-Za-z0-9_][A-Za-z0-9_.-]*)+$`)
)

// Validate returns the error that [Config.Resolve] would return.
func (c *Config) Validate() error {
	_, err := c.Resolve()
	return err
}

// require rejects the value of key unless ok is true.
func (r *report) require(ok bool, key, format string, args ...any) *problem {
	if ok {
		return &problem{}
	}
	return r.invalid(key, format, args...)
}

func (r *report) check(c *Config) {
	r.checkName("deployment", c.Deployment, map[string]string{})
	r.require(len(c.Destinations) > 0, "destinations", "at least one pipeline is required")
	r.require(c.StopTimeout > 0, "stop_timeout", "must be positive")
	if k := c.Canal; k != nil {
		r.checkCanal("canal", k)
		r.require(c.Meta.ZooKeeper != nil || k.ZooKeeperRoot == "" && k.Advertise == "", "canal", "zookeeper_root and advertise require meta.zookeeper")
	}
	if z := c.Meta.ZooKeeper; z != nil {
		r.checkZooKeeper("meta.zookeeper", z)
		r.require(c.Meta.File.Directory == "", "meta", "file and zookeeper are mutually exclusive")
	}
	if m := c.Meta.MySQL; m != nil {
		r.checkMetaMySQL("meta.mysql", m)
		r.require(c.Meta.File.Directory == "" && c.Meta.ZooKeeper == nil, "meta", "file, mysql and zookeeper are mutually exclusive")
	}
	r.checkAdmin(c)
	r.checkAdvertise(c)
	names := map[string]string{}
	for i := range c.Destinations {
		d, key := &c.Destinations[i], indexKey("destinations", i)
		r.checkName(key+".name", d.Name, names)
		r.checkDestination(key, d)
	}
	r.checkServerIDs(c.Destinations)
	r.checkSharedKeys(c)
	bound := c.MemoryBound()
	r.require(c.Buffers == 0 || c.Buffers >= 1<<20, "buffers", "must be at least 1MiB")
	r.require(c.Memory <= 0 || bound.Total() <= int64(c.Memory), "memory",
		"%d MiB is not enough for the other settings, which need %s", c.Memory>>20, bound).withFix("raise it, or lower ring.bytes, window or source.max_event")
}

// checkName adds name to taken. Names become file names, so they must differ in
// more than letter case.
func (r *report) checkName(key, name string, taken map[string]string) {
	switch other := taken[strings.ToLower(name)]; {
	case name == "":
		r.invalid(key, "required")
	case !nameForm.MatchString(name):
		r.invalid(key, "%s is not a valid name; use up to 64 letters, digits, - and _, starting with a letter or digit", show(name))
	case other != "":
		r.invalid(key, "%q is taken by %s", name, other)
	}
	taken[strings.ToLower(name)] = key
}

// checkServerIDs rejects replicas that would keep disconnecting each other.
func (r *report) checkServerIDs(destinations []Destination) {
	type replica struct {
		address string
		id      uint32
	}
	owners := map[replica]int{}
	for i := range destinations {
		s := &destinations[i].Source
		for _, address := range s.Address {
			if other, taken := owners[replica{address, s.ServerID}]; taken && other != i && s.ServerID != 0 {
				r.invalid(indexKey("destinations", i)+".source.server_id",
					"%d is also used by destinations[%d] on the same source", s.ServerID, other).withFix("remove it or choose another")
			}
			owners[replica{address, s.ServerID}] = i
		}
	}
}

func (r *report) checkTables(key string, patterns []string) {
	for i, p := range patterns {
		if err := tablefilter.Check([]string{p}); err != nil {
			r.invalid(indexKey(key, i), "%v", err)
		}
	}
}

func (r *report) checkTLS(key string, t *TLS) {
	r.require(t == nil || (t.Cert == "") == (t.Key == ""), key, "cert and key must be set together")
	if t != nil && t.Verify != "" {
		r.require(!t.InsecureSkipVerify, key+".verify", "conflicts with insecure_skip_verify").withFix("remove one of the two")
		r.require(t.Verify != verifyCA || t.CA != "", key+".verify", "requires ca, or any publicly signed certificate would pass")
	}
}

func (r *report) checkCanal(key string, k *Canal) {
	validListener := r.checkAddress(key+".listen", k.Listen, true)
	r.require(k.IdleTimeout > 0, key+".idle_timeout", "must be positive")
	r.require(k.Memory >= 1<<20, key+".memory", "must be at least 1MiB")
	r.require(k.MaxConnections > 0, key+".max_connections", "must be positive")
	r.require(k.TLS == nil || k.TLS.Cert != "" && k.TLS.Key != "", key+".tls", "cert and key are required")
	r.checkCanalLogin(key, k)
	if k.ZooKeeperRoot == "" || k.ZooKeeperRoot == "off" {
		return
	}
	r.require(zookeeperPath.MatchString(k.ZooKeeperRoot), key+".zookeeper_root", "expected off or a path such as %s", canalzk.Root)
	if (validListener || k.Advertise != k.Listen) && r.checkAddress(key+".advertise", k.Advertise, false) {
		r.require(canalzk.CheckAddress(k.Advertise) == nil, key+".advertise", "Canal clients need a reachable host name or IPv4 address, with a port")
	}
}

func (r *report) checkZooKeeper(key string, z *MetaZooKeeper) {
	r.checkAddresses(key+".servers", z.Servers, false)
	timeout := z.SessionTimeout.Value()
	r.require(timeout >= 2*time.Second && timeout <= 5*time.Minute, key+".session_timeout", "must be between 2s and 5m")
	r.require(*z.Weight >= 0 && *z.Weight <= 1000, key+".weight", "must be between 0 and 1000")
	r.require(z.RebalanceDelay > 0, key+".rebalance_delay", "must be positive")
	r.require(zookeeperPath.MatchString(z.Root), key+".root", "expected a path such as /binlogmq")
	r.checkZooKeeperLogin(z)
	r.checkTLS(key+".tls", z.TLS)
}

var swallowedPassword = regexp.MustCompile(`\spassword[:=]`)

func (r *report) checkUser(key, user string) {
	r.require(user != "", key, "required")
	// User names appear in connection errors.
	r.require(!swallowedPassword.MatchString(user), key, `the value includes the next key`).withFix(`separate the keys and write "password: " with a space`)
}

func (r *report) checkDestination(key string, d *Destination) {
	s := &d.Source
	r.checkMySQLLogin(key+".source", s)
	r.require(s.Heartbeat > 0, key+".source.heartbeat", "must be positive")
	r.require(s.DialTimeout > 0, key+".source.dial_timeout", "must be positive")
	r.checkTables(key+".source.local_tables", s.LocalTables)
	r.checkTables(key+".tables", d.Tables)
	for i := range d.Columns {
		r.checkColumnSelection(indexKey(key+".columns", i), &d.Columns[i], false, "include, exclude or keep is required")
	}
	r.checkSnapshot(key+".snapshot", &d.Snapshot, d.Tables)
	r.require(d.Linger.Value() <= time.Second, key+".linger", "must be at most 1s")
	r.require(d.Ring.Events > 0, key+".ring.events", "must be positive")
	r.require(d.Ring.Bytes >= 1<<20, key+".ring.bytes", "must be at least 1MiB")
	names, topics := map[string]string{}, map[brokerTopic]bool{}
	for i := range d.Sinks {
		sinkKey := indexKey(key+".sinks", i)
		r.checkName(sinkKey+".name", d.Sinks[i].Name, names)
		r.checkSink(sinkKey, &d.Sinks[i], d)
		r.checkMetadata(sinkKey, &d.Sinks[i], topics)
	}
}

func (r *report) checkSnapshot(key string, s *Snapshot, captured []string) {
	r.checkTables(key+".tables", s.Tables)
	conditioned := slices.Sorted(maps.Keys(s.Where))
	for _, table := range conditioned {
		if err := condition.CheckAll(map[string]string{table: s.Where[table]}); err != nil {
			r.invalid(key+".where", "%v", err)
		}
	}
	r.checkSnapshotScope(key, s.Tables, conditioned, captured)
	r.require(s.Workers >= 1 && s.Workers <= 32, key+".workers", "must be between 1 and 32")
	r.require(s.RowsPerSecond >= 0, key+".rows_per_second", "must be positive, or 0 for no limit")
	r.require(s.ChunkBytes >= 16<<10 && s.ChunkBytes <= 8<<20, key+".chunk_bytes", "must be between 16KiB and 8MiB")
	r.require(s.MaxPending >= 4*s.ChunkBytes, key+".max_pending", "must be at least four times chunk_bytes (%d bytes)", s.ChunkBytes)
}

// checkSnapshotScope rejects patterns and conditioned tables that are not captured.
func (r *report) checkSnapshotScope(key string, patterns, conditioned, captured []string) {
	tables, err := tablefilter.New(captured)
	if err != nil || tablefilter.Check(captured) != nil {
		return
	}
	// Comparing two long lists is slow. An entry of both needs only the exclusions.
	listed := map[string]bool{}
	var exclusions []string
	for _, p := range captured {
		if strings.HasPrefix(strings.TrimSpace(p), "!") {
			exclusions = append(exclusions, p)
		} else {
			listed[p] = true
		}
	}
	check := func(key string, entries []string, takes func(*tablefilter.Filter, string) bool) {
		for _, p := range entries {
			if listed[p] {
				if own, err := tablefilter.New(append([]string{p}, exclusions...)); err == nil && takes(own, p) {
					continue
				}
			}
			r.require(r.full() || takes(tables, p), key, "%s is not in the pipeline's tables", p)
		}
	}
	check(key+".tables", patterns, func(f *tablefilter.Filter, p string) bool { return len(f.Outside([]string{p})) == 0 })
	check(key+".where", conditioned, func(f *tablefilter.Filter, table string) bool {
		return !strings.Contains(table, ".") || f.MayTakeNamed(table)
	})
}
