package config

import (
	"cmp"
	"time"

	"github.com/binlogmq/binlogmq/internal/lib/tablefilter"
)

// mirrorState records what resolving did for Sink.Mirror. Afterwards, defaults look
// like explicit values, so a second Resolve could not derive it.
type mirrorState struct {
	applied  bool
	snapshot bool // the destination had no explicit start
	declined bool // the file answers start: snapshot with mirror: false; no digest has this
}

// ErasureDeadline returns the EraseWithin that is in effect, or 0 if the sink has no deadline.
// The default is not written to that field, because the nodes of a cluster compare it.
func (s *Sink) ErasureDeadline() time.Duration {
	if !s.Mirror {
		return 0
	}
	return cmp.Or(s.EraseWithin, Duration(7*24*time.Hour)).Value()
}

// StartsWithSnapshot reports whether a sink gets a snapshot when it has no cursor.
func (d *Destination) StartsWithSnapshot(s *Sink) bool {
	return d.Start == StartSnapshot || s.Mirror && s.mirror.snapshot && d.Start == "latest"
}

// LoadsAddedTables reports whether a table that is added to a sink gets a snapshot. By default it
// does if the sink began with one. That default is not written to Snapshot.AddedTables, because
// the nodes of a cluster compare that field.
func (d *Destination) LoadsAddedTables(s *Sink) bool {
	byDefault := d.StartsWithSnapshot(s) && d.LoadsReleasedTables(s)
	return d.Snapshot.AddedTables || byDefault
}

// LoadsReleasedTables reports whether a held-back table gets a snapshot when it is released.
func (d *Destination) LoadsReleasedTables(s *Sink) bool {
	fillsItself := s.Mirror && s.AutoRepair != nil
	byDefault := !d.Snapshot.declinesAdded && !fillsItself
	return d.Snapshot.AddedTables || byDefault
}

// noteDeclinedLoads finds added_tables: false, which a bool field cannot show.
func (r *report) noteDeclinedLoads(c *Config) {
	for i := range c.Destinations {
		if s := &c.Destinations[i].Snapshot; r.given(indexKey("destinations", i) + ".snapshot.added_tables") {
			s.declinesAdded = !s.AddedTables
		}
	}
}

// applyMirrors sets the defaults of mirror: true. It runs before the general defaults.
func (r *report) applyMirrors(c *Config) {
	c.eachSink(func(key string, d *Destination, s *Sink) {
		if s.Mirror && !s.mirror.applied {
			r.applyMirror(key, d, s)
		}
		if d.Start == StartSnapshot && !s.Mirror && r.given(key+".mirror") {
			s.mirror.declined = true
		}
		r.require(s.Mirror || s.EraseWithin <= 0, key+".erase_within", "needs a mirror").withFix("set mirror: true, or remove the key")
	})
}

func (r *report) applyMirror(key string, d *Destination, s *Sink) {
	// A bool field cannot show whether the file says false.
	unset := func(name string) bool { return !r.given(childKey(key, name)) }

	s.mirror = mirrorState{applied: true, snapshot: d.Start == ""}
	s.Tables = tablefilter.ExcludeCopies(s.Tables, d.Tables)
	if !s.DisableAutoRepair {
		def(&s.AutoRepair, new(AutoRepair))
	}
	if s.AutoRepair != nil && unset("auto_repair.after_alter") {
		s.AutoRepair.AfterAlter = true
	}
	if k := s.Kafka; k != nil && (k.Topics.Create == nil || *k.Topics.Create) {
		k.Topics.Recreate = k.Topics.Recreate || unset("kafka.topics.recreate")
		if k.Topics.Configs == nil {
			k.Topics.Configs = map[string]string{}
		}
		if k.Topics.Configs["cleanup.policy"] == "" {
			k.Topics.Configs["cleanup.policy"] = "compact"
		}
	}
	if p := s.Pulsar; p != nil && !p.Topics.Compact && unset("pulsar.topics.compact") {
		p.Topics.Compact = p.AdminURL != ""
		r.require(p.Topics.Compact, key+".mirror", "needs pulsar.admin_url to enable compaction").
			withFix("set it, or set pulsar.topics.compact: false if the namespace compacts its topics")
	}
	r.require(s.File == nil, key+".mirror", "needs kafka or pulsar, because a file cannot be compared with its tables").
		withFix("remove the key, and use start: snapshot for the existing rows")
}

// kindsOfSink has the promise and the cost of each answer.
const kindsOfSink = `
  mirror: true   keeps each key's last message equal to its row, at the cost of daily comparisons, tombstones, approvals, and compaction after a day
  mirror: false  publishes the existing rows and each logged change, but only records cascades and TRUNCATE, so a copy can drift`

// requireKind refuses a broker sink that begins with the existing rows, and does not say whether it is
// a mirror. Either default would harm some users: a change log is no copy, and a mirror loses history.
func (r *report) requireKind(key string, s *Sink, d *Destination) {
	onBroker := s.Kafka != nil || s.Pulsar != nil
	setsMirror := s.Mirror || s.mirror.declined
	setsRepairs := s.AutoRepair != nil || s.DisableAutoRepair
	answered := setsMirror || setsRepairs || s.Imitates()
	if d.Start != StartSnapshot || !onBroker || answered {
		return
	}
	fix := "add one of these to the sink:"
	if r.lines == nil { // it was built in code
		fix = "set the sink's Mirror, or DisableAutoRepair for false:"
	}
	r.refuse(key, "under start: snapshot, a sink must say whether it is a mirror or a change log").withFixf("%s%s", fix, kindsOfSink)
}

// warnMirror reports explicit keys that defeat the purpose of a mirror.
func (r *report) warnMirror(key string, s *Sink) {
	const message = "setting keeps a mirror from converging"
	if s.AutoRepair == nil {
		r.warn(key+".auto_repair", message, "nothing repairs the topics; remove the key")
	}
	if s.Key != "primary_key" {
		r.warn(key+".key", message, "messages do not identify their rows; remove the key")
	}
	const dropsDeletes = "deleted rows stay in the topics; remove the key"
	if s.Codec == "flat" && s.Flat.Deletes == "drop" {
		r.warn(key+".flat.deletes", message, dropsDeletes)
	}
	if u := s.Debezium.Unwrap; u != nil && s.FollowsDebezium() && u.Deletes == "drop" {
		r.warn(key+".debezium.unwrap.delete.tombstone.handling.mode", message, dropsDeletes)
	}
}
