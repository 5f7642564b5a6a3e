package config

import (
	"net"
	"reflect"

	"gopkg.in/yaml.v3"

	canalzk "github.com/binlogmq/binlogmq/internal/lib/canal/zk"
	"github.com/binlogmq/binlogmq/internal/lib/defaults"
)

const defaultStateDirectory = "./data"

// setDefaults fills in every zero field that has a default. The constant ones come first, because
// the others depend on them.
func (c *Config) setDefaults() {
	for _, d := range c.Destinations {
		for i := range d.Sinks {
			d.Sinks[i].noteOmissions()
		}
	}
	setDeclaredDefaults(reflect.ValueOf(c))
	if c.Admin.Listen != "" { // probes then report the failure, and a restart would not fix it
		def(&c.OnFailure, FailureWait)
	}
	def(&c.OnFailure, FailureExit)
	if !c.Meta.Shared() {
		def(&c.Meta.File.Directory, defaultStateDirectory)
	}
	if k := c.Canal; k != nil && c.Meta.ZooKeeper != nil {
		def(&k.ZooKeeperRoot, canalzk.Root)
		def(&k.Advertise, advertised(k.Listen))
	}
	for i := range c.Destinations {
		d := &c.Destinations[i]
		d.Snapshot.setDefaults(c.Meta.ZooKeeper == nil && c.Meta.MySQL == nil)
		for j := range d.Sinks {
			def(&d.Sinks[j].Debezium.Prefix, d.Name)
			d.Sinks[j].setDefaults()
			d.Sinks[j].setMetadataDefaults()
			d.Sinks[j].implied.uniqueKeys = d.Sinks[j].needsUniqueKeys(d.Tables)
			if k := d.Sinks[j].Kafka; k != nil && k.Delivery == "transactional" {
				k.SetTransactionDefaults(min(d.Sinks[j].Window, d.Ring.Bytes))
			}
		}
	}
	c.setMaxEvents()
}

// setDeclaredDefaults gives each zero field in v the value of its tag default. Absent sections stay absent.
func setDeclaredDefaults(v reflect.Value) {
	switch v.Kind() {
	case reflect.Pointer:
		setDeclaredDefaults(v.Elem())
	case reflect.Slice:
		for i := range v.Len() {
			setDeclaredDefaults(v.Index(i))
		}
	case reflect.Struct:
		for field, value := range v.Fields() {
			if parsed, found := declaredDefaults[declaration{field.Type, field.Tag}]; found && value.IsZero() {
				value.Set(parsed)
				unshare(value)
			}
			setDeclaredDefaults(value)
		}
	}
}

type declaration struct {
	typ reflect.Type
	tag reflect.StructTag
}

// declaredDefaults has the value of each tag default. Parsing them for each sink would slow large files.
var declaredDefaults = parseDefaults()

func parseDefaults() map[declaration]reflect.Value {
	values := map[declaration]reflect.Value{}
	for path, key := range declared {
		if text := key.Tag.Get("default"); text != "" {
			value := reflect.New(key.Type)
			if err := yaml.Unmarshal([]byte(text), value.Interface()); err != nil {
				panic("config: invalid default of " + path)
			}
			values[declaration{key.Type, key.Tag}] = value.Elem()
		}
	}
	return values
}

// advertised returns the address under which clients reach a listener. For a
// wildcard listener it uses the host's first non-loopback IPv4 address.
func advertised(listen string) string {
	host, port, err := net.SplitHostPort(listen)
	if err != nil {
		return listen // validation reports it
	}
	if ip := net.ParseIP(host); host != "" && (ip == nil || !ip.IsUnspecified()) {
		return listen
	}
	host = "127.0.0.1"
	addresses, _ := net.InterfaceAddrs()
	for _, a := range addresses {
		if n, ok := a.(*net.IPNet); ok && n.IP.To4() != nil && n.IP.IsGlobalUnicast() {
			host = n.IP.String()
			break
		}
	}
	return net.JoinHostPort(host, port)
}

// impliedDefaults decides the keys that resolving leaves unset. A sink that has published
// must be able to distinguish their defaults from values that the file has chosen.
type impliedDefaults struct {
	applied       bool
	uniqueKeys    bool
	declaredTypes bool // the file chooses how decimals or times are written
	timeZone      bool // the key is omitted

	unwrappedTombstones bool
}

// OmitsTimeZone reports whether TimeZone is UTC only by default.
func (s *Sink) OmitsTimeZone() bool { return s.implied.timeZone && s.TimeZone == "UTC" }

func (s *Sink) noteOmissions() {
	if !s.implied.applied { // afterwards, defaults look like explicit values
		choosesTypes := s.Debezium.Decimal != "" || s.Debezium.Time != ""
		s.implied = impliedDefaults{applied: true, declaredTypes: s.Codec == "avro" && choosesTypes, timeZone: s.TimeZone == ""}
	}
}

func (s *Sink) setDefaults() {
	s.setRuleDefaults()
	if a := s.AutoRepair; a != nil && a.OnDrop == "ask" { // stored digests omit the default
		a.OnDrop = ""
	}
	def(&s.Definitions, new(s.supportsDefinitions()))
	def(&s.Debezium.Schemas, new(!s.UsesKeyValue()))
	if s.Debezium.Skipped == "t" { // saved output settings omit the default
		s.Debezium.Skipped = ""
	}
	omitDefaultLength(&s.Debezium.RowQueryMaxLength)
	omitDefaultLength(&s.Maxwell.RowQueryMaxLength)
	topic := "{schema}.{table}"
	if s.FollowsDebezium() {
		topic = s.Debezium.Prefix + "." + topic
	}
	s.setFormatDefaults()
	if k := s.Kafka; k != nil {
		def(&s.Topic, topic)
		if k.SASL != nil && k.SASL.tokenSources() > 0 {
			def(&k.SASL.Mechanism, oauthBearer)
		}
		if k.ClientID == defaults.KafkaClientID {
			k.ClientID = ""
		}
	}
	if p := s.Pulsar; p != nil {
		def(&s.Topic, "persistent://"+defaults.PulsarNamespace+"/"+topic)
		def(&p.IdleTimeout, min(Duration(defaults.PulsarIdleTimeout), p.DeduplicationWindow/2))
	}
	if s.File != nil {
		def(&s.Topic, topic)
	}
}

// SetTransactionDefaults completes the keys of transactional delivery. Uncommitted messages may take up to room.
// Resolve calls it for such a sink, so only a replay with a former delivery mode needs to.
func (k *Kafka) SetTransactionDefaults(room Bytes) {
	def(&k.CommitInterval, Duration(defaults.KafkaCommitInterval))
	def(&k.TransactionTimeout, Duration(defaults.KafkaTransactionTimeout))
	def(&k.MaxTransactionBytes, room/2)
}

// HoldLimits returns the limits of Hold or their defaults. It returns nil with DisableHold.
func (p *Pulsar) HoldLimits() *PulsarHold {
	if p.DisableHold {
		return nil
	}
	var limits PulsarHold
	if p.Hold != nil {
		limits = *p.Hold
	}
	setDeclaredDefaults(reflect.ValueOf(&limits))
	return &limits
}

func def[T comparable](p *T, v T) {
	var zero T
	if *p == zero {
		*p = v
	}
}

// supportsDefinitions reports whether the sink's DDL messages can include table definitions.
func (s *Sink) supportsDefinitions() bool {
	return s.DDLTopic != "" && (s.Codec == "maxwell" || s.FollowsDebezium())
}

func (s *Snapshot) setDefaults(localState bool) {
	if localState { // chunks are not compressed there
		def(&s.MaxPending, defaults.SnapshotMaxPending)
	}
	def(&s.MaxPending, defaults.SnapshotSharedMaxPending)
	if s.MaxPending < 4*defaults.SnapshotChunkBytes { // four chunks must fit
		def(&s.ChunkBytes, defaults.SnapshotChunkBytes/2)
	}
	def(&s.ChunkBytes, defaults.SnapshotChunkBytes)
}
