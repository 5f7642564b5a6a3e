package bridge

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/binlogmq/binlogmq/bridge/encode"
	"github.com/binlogmq/binlogmq/bridge/transform"
	"github.com/binlogmq/binlogmq/internal/lib/ownership"
	"github.com/binlogmq/binlogmq/internal/value/keyform"
)

const (
	// stateVersion is the format version of State. Version 2 added the output
	// settings and the clean shutdown flag. Version 3 added the ID, key rule and
	// gaps. Version 4 added Origins, and version 5 KeyForms, EarlierBefore and Settings.
	// Version 6 added Omitted, SizeRule, LastRecipe, Claim, EarlierFilters, EarlierPartitions, EmptyTopics and the current key forms.
	// Version 7 keeps a large sink state after the JSON; see maxInlineSink.
	stateVersion = 7

	// countingRule versions the rules that turn rows into numbered messages.
	// Changing it changes the fingerprint.
	countingRule = "2"

	// epochStride is the offset increase per epoch. Sequences sent with the old
	// offset are at most one window above the cursor, which is far less.
	epochStride = 1 << 32

	// maxEarlierTopics bounds the topics that are remembered after a whole epoch without use.
	// A mirror remembers all, because it needs their partition counts.
	maxEarlierTopics = 2000
)

// MovedFingerprint marks a manually moved cursor. It matches no options, which
// forces a new epoch.
const MovedFingerprint = "moved"

// elsewhereFingerprint marks an automatically repositioned cursor. See
// State.Elsewhere.
const elsewhereFingerprint = "another server"

// State is the bridge's persistent state. It is stored in the subscription's
// cursor, in the same write as the position (I2).
type State struct {
	Version     int              `json:"v"`
	Epoch       int64            `json:"epoch"`                 // incremented whenever a replay may differ from the original
	Offset      int64            `json:"offset"`                // sequence = ordinal + Offset
	Fingerprint string           `json:"fingerprint"`           // of the options under which the messages up to the cursor were sent
	Partitions  map[string]int32 `json:"partitions,omitempty"`  // of each topic used since; part of the fingerprint
	Recipe      json.RawMessage  `json:"recipe,omitempty"`      // the settings hashed in Fingerprint, for ParseRecipe; empty for MovedFingerprint
	Clean       bool             `json:"clean,omitempty"`       // nothing was sent after the cursor, so no exact replay is needed
	Limits      map[string]int   `json:"limits,omitempty"`      // each topic's size limit at first use, if Options.Oversize needs it; pinned like Partitions
	Reconciling *Reconcile       `json:"reconcile,omitempty"`   // non-nil while the replay is compared with the topic contents
	ID          string           `json:"id,omitempty"`          // names this state in the identity marker; assigned at the first run
	Marked      bool             `json:"marked,omitempty"`      // the marker was written, so a different ID there is a conflict
	Revision    int64            `json:"revision,omitempty"`    // see IdentityOptions.DetectRollback
	UniqueKeys  bool             `json:"unique_keys,omitempty"` // the key rule in effect; a reset keeps it
	KeySchemas  map[string]int32 `json:"key_schemas,omitempty"` // the first ID of each Avro key schema, by topic and name; a new epoch keeps them
	Withheld    []Withheld       `json:"withheld,omitempty"`    // rows that replays of this epoch left out

	// Origins means that the messages after the cursor name the origin of a transaction
	// without a GTID. It changes their size, so it cannot begin during a replay (I5).
	Origins bool `json:"origins,omitempty"`

	// KeyForms keeps rows in their partitions when key columns are altered. A new epoch keeps it.
	KeyForms keyform.Set `json:"key_forms,omitzero"`

	// EarlierBefore is the ordinal below which a release with state version 4 or less
	// may have sent messages, which a replay must repeat in their format (I5).
	EarlierBefore int64 `json:"earlier_before,omitempty"`

	// Safeguards are those of the messages after the cursor; see adoptSafeguards.
	Safeguards encode.Safeguards `json:"safeguards,omitzero"`

	// Settings is the fingerprint that the sink last ran with, and SettingsSince a time since
	// which it has. Unlike Fingerprint, they outlast a reset.
	Settings      string    `json:"settings,omitempty"`
	SettingsSince time.Time `json:"settings_since,omitzero"`

	// EarlierCodecs has the last few codecs that the sink no longer uses, oldest first. A new epoch keeps them.
	EarlierCodecs []EarlierCodec `json:"earlier_codecs,omitempty"`

	// Omitted has the unacknowledged messages of repairs and fills that were left out, and
	// SizeRule the limit that such messages after the cursor were held to.
	Omitted  []omittedRange `json:"omitted,omitempty"`
	SizeRule sizeRule       `json:"size_rule,omitzero"`

	// Claim has the sink's cluster and its producers. A new epoch keeps it.
	Claim ownership.Claim `json:"claim,omitzero"`

	Deployment string `json:"deployment,omitempty"` // Options.Deployment of the last run

	EarlierPartitions map[string]int32 `json:"earlier_partitions,omitempty"` // of the topics that only earlier epochs used
	EmptyTopics       map[string]bool  `json:"empty_topics,omitempty"`       // were last found empty, so they have nothing to lose

	// EarlierFilters are the conditions that keep their meaning from 0.2. A new epoch keeps them.
	EarlierFilters transform.EarlierFilters `json:"earlier_filters,omitempty"`

	// FilterColumns has the columns that filters with if_exists have found, by schema.table.column. A new epoch keeps them.
	FilterColumns map[string]encode.Sighting `json:"filter_columns,omitempty"`

	// RemovesGenerated means that the saved column rules also remove the columns that are computed from hidden ones.
	RemovesGenerated bool `json:"removes_generated,omitempty"`

	// RemovesDerived means that they also follow the inputs that release 1.0 missed; see transform.Rules.WithoutDerived.
	RemovesDerived bool `json:"removes_derived,omitempty"`

	// LastRecipe is the Recipe from before a reset, until the sink runs again.
	LastRecipe json.RawMessage `json:"last_recipe,omitempty"`

	OutboxTopics map[string][]string       `json:"outbox_topics,omitempty"` // by the table pattern of their rule; pinned like Partitions
	Transaction  *encode.TransactionCounts `json:"transaction,omitempty"`   // if the cursor is inside a counted transaction; immutable

	Sink []byte `json:"sink,omitempty"` // the sink's own state, opaque to the bridge
}

// Withheld records that a replay left out the rows that newer settings no
// longer select. It is saved before any is left out, so that a replay after
// another crash leaves out the same rows, whatever the settings are by then.
type Withheld struct {
	Tables  []string               `json:"tables,omitempty"`
	Filter  string                 `json:"filter,omitempty"`
	Filters []transform.FilterRule `json:"filters,omitempty"`
	Until   int64                  `json:"until"` // the last ordinal that it applies to

	// Stored has the message counts of partitions, by topic, for a broker that
	// deduplicates by count. Messages below the count were already published.
	// They still go to the sink, which counts and discards them.
	Stored map[string][]int64 `json:"stored,omitempty"`

	Semantics int `json:"semantics,omitempty"` // as in Recipe
}

// savedWithheld converts an encoder's record to its stored form.
func savedWithheld(s encode.Withheld) Withheld {
	v := transform.Versioned{Tables: s.Tables, Filter: s.Filter, Rules: transform.Rules{Filters: s.Filters, ByName: s.ByName}}
	return Withheld{Tables: s.Tables, Filter: s.Filter, Filters: s.Filters, Until: s.Until, Stored: s.Stored, Semantics: v.Semantics()}
}

// restore is the inverse of savedWithheld.
func (w Withheld) restore() encode.Withheld {
	v := transform.Versioned{Tables: w.Tables, Filter: w.Filter, Rules: transform.Rules{Filters: w.Filters}}.Restored(w.Semantics)
	return encode.Withheld{Tables: v.Tables, Filter: v.Filter, Filters: v.Rules.Filters, ByName: v.Rules.ByName, Until: w.Until, Stored: w.Stored}
}

// sequenceOrigin is the second from which NewState counts: the start of 2020.
const sequenceOrigin = 1577836800

// NewState returns the state for a subscription with unknown history. Its
// sequences exceed those of any run that ended before born, provided that such
// runs averaged under a million per second since 2020. The zero time gives
// epoch 1 and offset 0.
func NewState(born time.Time) *State {
	ms := max(0, born.UnixMilli()-sequenceOrigin*1000)
	return &State{Version: stateVersion, Epoch: ms/1000 + 1, Offset: ms << 10, Fingerprint: MovedFingerprint, UniqueKeys: true}
}

// Origin returns the time that was passed to NewState, and the offset of the
// second epoch, whether or not that has begun.
func (s *State) Origin() (born time.Time, secondOffset int64) {
	// NewState derives both fields from the time. Each new epoch moves them apart.
	const perSecond = 1000 << 10
	epochs := (s.Offset - (s.Epoch-1)*perSecond) / (epochStride - perSecond)
	first := s.Offset - epochs*epochStride
	return time.UnixMilli(sequenceOrigin*1000 + first>>10), first + epochStride
}

// ParseState parses a cursor's state. It returns nil, nil for empty input.
func ParseState(b []byte) (*State, error) {
	if len(b) == 0 {
		return nil, nil
	}
	b, sinkState, separate := bytes.Cut(b, []byte{sinkSeparator})
	var v struct {
		Version int `json:"v"`
	}
	if err := json.Unmarshal(b, &v); err != nil {
		return nil, fmt.Errorf("bridge: state in the saved position cannot be read: %w", err)
	}
	if v.Version < 1 || v.Version > stateVersion {
		return nil, fmt.Errorf("bridge: state in the saved position has version %d, this program supports up to version %d", v.Version, stateVersion)
	}
	d := json.NewDecoder(bytes.NewReader(b))
	d.DisallowUnknownFields() // a field that we would lose with the next write
	s := new(State)
	if err := d.Decode(s); err != nil {
		return nil, fmt.Errorf("bridge: state in the saved position cannot be read: %w", err)
	}
	if s.Epoch < 1 || s.Offset < 0 || s.Fingerprint == "" {
		return nil, fmt.Errorf("bridge: state in the saved position is corrupt: epoch %d, offset %d, fingerprint %q", s.Epoch, s.Offset, s.Fingerprint)
	}
	if separate {
		s.Sink = bytes.Clone(sinkState)
	}
	if s.Version < 3 {
		// The remainder is fixed when a state is created, so every backup of an
		// older state gets the same ID.
		s.ID = fmt.Sprintf("%x", s.Offset%epochStride)
	}
	if s.Version < 6 {
		s.EarlierFilters = s.earlierFilters()
	}
	if s.Version < 5 {
		s.EarlierBefore, s.KeyForms = unbounded, keyform.Upgraded(slices.Collect(maps.Keys(s.Partitions)))
	}
	s.Version = stateVersion
	return s, nil
}

// HasUsed reports whether the sink has published to a topic.
func (s *State) HasUsed(topic string) bool {
	_, now := s.Partitions[topic]
	_, earlier := s.EarlierPartitions[topic]
	return now || earlier
}

// Encode writes the state as it is kept in the cursor.
func (s *State) Encode() ([]byte, error) { return json.Marshal(s) }

// clone returns a copy that shares no map.
func (s *State) clone() *State {
	c := *s
	c.Reconciling = s.Reconciling.clone()
	c.Partitions = maps.Clone(s.Partitions)
	if c.Partitions == nil {
		c.Partitions = map[string]int32{}
	}
	c.EarlierPartitions, c.EmptyTopics = maps.Clone(s.EarlierPartitions), maps.Clone(s.EmptyTopics)
	c.OutboxTopics = maps.Clone(s.OutboxTopics)
	c.KeySchemas, c.KeyForms = maps.Clone(s.KeySchemas), s.KeyForms.Clone()
	c.FilterColumns = maps.Clone(s.FilterColumns)
	c.Omitted = slices.Clone(s.Omitted)
	c.Limits = maps.Clone(s.Limits)
	if c.Limits == nil {
		c.Limits = map[string]int{}
	}
	return &c
}

// forget clears the per-topic state at the start of an epoch.
func (s *State) forget(policy PartitionPolicy) {
	tooMany := len(s.EarlierPartitions) > maxEarlierTopics && !policy.keepsCounts
	if s.EarlierPartitions == nil || tooMany {
		s.EarlierPartitions = map[string]int32{}
	}
	maps.Copy(s.EarlierPartitions, s.Partitions)
	maps.DeleteFunc(s.EmptyTopics, func(topic string, _ bool) bool { return s.EarlierPartitions[topic] == 0 })
	clear(s.Partitions)
	clear(s.Limits)
	clear(s.OutboxTopics)
}

// withheldAfter returns a copy of the records that reach past an ordinal.
func (s *State) withheldAfter(ordinal int64) []Withheld {
	return slices.DeleteFunc(slices.Clone(s.Withheld), func(w Withheld) bool { return w.Until <= ordinal })
}

// nextEpoch starts a new epoch, so that no sequence already sent is reused (I5).
func (s *State) nextEpoch(r *Recipe) {
	s.Withheld, s.Omitted = nil, nil
	s.Epoch++
	s.Offset += epochStride
	s.follow(r)
}

// overtake skips epochs until the sequences exceed those of a lost state. Each of its epochs
// has put it over an hour ahead of the clock that NewState relies on.
func (s *State) overtake(lostOffset int64) {
	const maxEpochs = 1 << 16 // a marker that is further ahead is corrupt
	if epochs := (lostOffset-s.Offset)/epochStride + 1; lostOffset >= s.Offset && epochs <= maxEpochs {
		s.Epoch += epochs
		s.Offset += epochs * epochStride
	}
}

// follow records the output settings.
func (s *State) follow(r *Recipe) {
	s.noteCodecChange(r.CodecID)
	s.Fingerprint, s.Recipe, s.Clean = r.fingerprint(), r.encode(), false
	s.LastRecipe = nil
	s.RemovesGenerated = len(r.Rules.Columns)+len(r.Rules.Captured) > 0 && !r.Rules.IsEarlier()
	s.RemovesDerived = s.RemovesGenerated && !r.Rules.RemovesLess()
	s.EarlierFilters = s.EarlierFilters.Within(r.Rules.Filters)
	if r.Transactions == nil {
		s.Transaction = nil
	}
	if r.KeyRule != "" {
		s.UniqueKeys = r.KeyRule == UniqueKeys
	}
}

// Moved records that the cursor was moved manually. The next run starts a new
// epoch.
func (s *State) Moved() {
	if len(s.Recipe) > 0 {
		s.LastRecipe = s.Recipe
	}
	s.Fingerprint, s.Recipe, s.Clean, s.Reconciling = MovedFingerprint, nil, false, nil
	s.Marked = false // a reset takes over the identity
}
