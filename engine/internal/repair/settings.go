package repair

import (
	"encoding/json"
	"hash/fnv"
	"slices"
	"strconv"
	"time"

	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/internal/control/state"
)

func hashOf(parts ...any) string {
	h := fnv.New64a()
	_ = json.NewEncoder(h).Encode(parts) // plain data
	return strconv.FormatUint(h.Sum64(), 36)
}

// selectionHash covers the settings that decide which rows have which keys in which topics.
func selectionHash(s *config.Sink) string {
	return hashOf(s.Topic, s.Routes, s.Filters, s.Codec, s.Key, s.KeyColumns)
}

// OutputHash covers the settings that decide what a table's topic should hold. It omits the
// table patterns, so that an added table does not void the comparisons of the others.
func OutputHash(d *config.Destination, s *config.Sink) string {
	columns := slices.Clone(s.Columns)
	for i := range columns {
		columns[i].HashSecret = "" // the hash is saved
	}
	var fill config.Snapshot
	if s.Mirror {
		fill = d.Snapshot
	}
	return hashOf(selectionHash(s), s.CanalJSON, s.CanalProtobuf, s.Maxwell, s.Debezium, s.Flat, s.Avro.Layout, s.Avro.Types, s.TimeZone,
		s.KeyRule, s.Partitioning, columns, d.Columns, s.Mirror, fill.Tables, fill.Where)
}

// basisHash covers the settings whose change may remove an obstacle.
func (j *job) basisHash(topicSettings string) string {
	s := j.sink
	var broker any
	if s.Kafka != nil {
		broker = []any{s.Kafka.Delivery, s.Kafka.Topics, s.Kafka.Compression}
	} else {
		broker = []any{s.Pulsar.AdminURL != "", s.Pulsar.Topics, s.Pulsar.Compression}
	}
	return hashOf(OutputHash(j.destination, j.sink), j.limits.MaxDeletes, j.limits.AfterAlter, s.Tombstones, s.Oversize, s.MaxMessage, broker, topicSettings)
}

// trackSettings records when the settings change. firstEpoch says that they never have.
func (j *job) trackSettings(firstEpoch bool) {
	track := func(saved *state.SettingsHash, hash string, sinceStart bool) {
		if saved.Hash != hash && (saved.Hash != "" || !sinceStart) {
			saved.Since = time.Now().UTC()
		}
		saved.Hash = hash
	}
	if output := OutputHash(j.destination, j.sink); j.Drifts.Audit(j.sink.Name).Output.Hash != output {
		j.Drifts.EditAudit(j.sink.Name, func(a *state.Audit) {
			track(&a.Output, output, !j.sink.Mirror)
			track(&a.Selection, selectionHash(j.sink), firstEpoch)
		})
	}
}

// suspendTracking voids the comparisons of a sink that no longer has auto_repair, because
// it records less drift.
func (r *Repairer) suspendTracking(sink string) {
	const suspended = "-"
	if hash := r.Drifts.Audit(sink).Output.Hash; hash != "" && hash != suspended {
		r.Drifts.EditAudit(sink, func(a *state.Audit) { a.Output.Hash = suspended })
	}
}
