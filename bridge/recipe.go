package bridge

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"github.com/binlogmq/binlogmq/internal/shape/encode"
	"github.com/binlogmq/binlogmq/internal/shape/transform"
)

// recipeVersion is the version of the layout of Recipe.
const recipeVersion = 1

// Recipe holds the output settings: everything that determines a row's
// messages, their routing and their sequences, except for the partition counts
// in State. Its hash is the fingerprint.
//
// The cursor's state stores the settings used for messages after the cursor.
// After a crash, those messages are replayed with the stored settings even if
// the configuration has changed (I5). A Recipe contains no secrets. To keep
// fingerprints stable, a new field must be omitted when its value matches the
// earlier behavior.
type Recipe struct {
	Version     int          `json:"v"`
	Rule        string       `json:"rule"`               // countingRule
	Delivery    string       `json:"delivery,omitempty"` // sink type and delivery mode; see Options.Delivery
	Codec       string       `json:"codec"`
	Destination string       `json:"destination"`
	Tables      []string     `json:"tables,omitempty"`
	AllVersions bool         `json:"all_versions,omitempty"`
	Filter      string       `json:"filter,omitempty"`
	Topic       string       `json:"topic"`
	DDLTopic    string       `json:"ddl_topic,omitempty"`
	DDL         string       `json:"ddl,omitempty"` // "" means all (the original behavior) or no DDL topic
	Key         string       `json:"key"`
	KeyColumns  []KeyColumns `json:"key_columns,omitempty"`
	KeyRule     string       `json:"key_rule,omitempty"` // empty for AutoKeys, where State.UniqueKeys decides
	KeyChange   string       `json:"key_change"`
	Tombstones  bool         `json:"tombstones,omitempty"`

	// Size-related settings, omitted if size does not affect the output.
	Oversize        string   `json:"oversize,omitempty"`
	MaxMessageBytes int      `json:"max_message_bytes,omitempty"`
	DeadLetterTopic string   `json:"dead_letter_topic,omitempty"`
	Headers         []string `json:"headers,omitempty"`

	Rules     Rules `json:"rules,omitzero"`      // hash secrets are never encoded
	Semantics int   `json:"semantics,omitempty"` // version of the meaning of Tables, Filter and Rules

	Transactions *Transactions `json:"transactions,omitempty"`

	DeclaredPeriods bool `json:"declared_periods,omitempty"`

	Compatibility string `json:"compatibility,omitempty"`
}

// recipe returns the output settings of the options.
func (o *Options) recipe() *Recipe {
	r := &Recipe{
		Version: recipeVersion, Rule: countingRule, Delivery: o.Delivery, Codec: o.CodecID, Destination: o.Destination, Tables: o.Tables, AllVersions: o.AllVersions, Filter: o.Filter,
		Topic: o.Topic, DDLTopic: o.DDLTopic, Key: o.Key.String(), KeyColumns: o.KeyColumns, KeyChange: o.KeyChange.String(), Tombstones: o.Tombstones,
		Transactions: o.Transactions, DeclaredPeriods: o.DeclaredPeriods, Compatibility: o.Compatibility,
	}
	if o.DDLTopic != "" && o.DDL != AllDDL {
		r.DDL = o.DDL.String()
	}
	if !o.Rules.IsZero() {
		r.Rules = o.Rules
	}
	r.Semantics = r.versioned().Semantics()
	if o.KeyRule != AutoKeys {
		r.KeyRule = o.KeyRule.String()
	}
	if o.Oversize != StopOversize {
		r.Oversize, r.MaxMessageBytes, r.DeadLetterTopic, r.Headers = o.Oversize.String(), o.MaxMessageBytes, o.DeadLetterTopic, slices.Clone(o.headers())
		if o.DDLTopic == "" {
			// This header appears only on DDL messages.
			r.Headers = slices.DeleteFunc(r.Headers, func(h string) bool { return h == encode.TablesHeader })
		}
	}
	return r
}

func (r *Recipe) versioned() transform.Versioned {
	return transform.Versioned{Tables: r.Tables, Filter: r.Filter, Rules: r.Rules}
}

func (r *Recipe) setVersioned(v transform.Versioned) {
	r.Tables, r.Filter, r.Rules = v.Tables, v.Filter, v.Rules
}

// Counts reports whether both settings count the same row changes of the
// destination. If not, their ordinals are not comparable.
func (r *Recipe) Counts(other *Recipe) bool {
	return slices.Equal(r.Tables, other.Tables) && r.AllVersions == other.AllVersions && r.DeclaredPeriods == other.DeclaredPeriods
}

// encode serializes the settings deterministically.
func (r *Recipe) encode() []byte {
	stored := *r
	stored.setVersioned(r.versioned().Stored(r.Semantics))
	b, _ := json.Marshal(&stored) // strings, numbers and booleans always encode
	return b
}

// digest hashes the settings as the user wrote them. Unlike the fingerprint, it
// is the same in releases that give them different meanings.
func (r *Recipe) digest() string {
	written := *r
	if written.Semantics = 0; !r.Rules.IsZero() {
		written.Semantics = 1
	}
	b, _ := json.Marshal(&written)
	return encode.Fingerprint(b)
}

// fingerprint hashes the settings.
func (r *Recipe) fingerprint() string { return encode.Fingerprint(r.encode()) }

// fingerprint hashes the output settings of the options.
func (o *Options) fingerprint() string { return o.recipe().fingerprint() }

// ErrRecipe is wrapped by errors for output settings that this version cannot
// reproduce.
var ErrRecipe = errors.New("bridge: cannot replay with the saved output settings")

// ErrRule accompanies ErrRecipe if the settings come from a version with
// different counting rules.
var ErrRule = errors.New("another version of binlogmq assigned the sequences")

// ParseRecipe parses the output settings of a State. It rejects settings that
// it does not fully understand, because applying only some would send different
// messages with the same sequences.
func ParseRecipe(b []byte) (*Recipe, error) {
	if len(b) == 0 {
		return nil, fmt.Errorf("%w: an older version did not save them", ErrRecipe)
	}
	var v struct {
		Version int `json:"v"`
	}
	if err := json.Unmarshal(b, &v); err != nil {
		return nil, fmt.Errorf("%w: they cannot be read: %w", ErrRecipe, err)
	}
	if v.Version != recipeVersion {
		return nil, fmt.Errorf("%w: they have version %d, this program supports version %d", ErrRecipe, v.Version, recipeVersion)
	}
	d := json.NewDecoder(bytes.NewReader(b))
	d.DisallowUnknownFields()
	r := new(Recipe)
	if err := d.Decode(r); err != nil {
		return nil, fmt.Errorf("%w: they cannot be read: %w", ErrRecipe, err)
	}
	if r.Rule != countingRule {
		return nil, fmt.Errorf("%w: %w: it used rule %q, this version uses rule %q", ErrRecipe, ErrRule, r.Rule, countingRule)
	}
	if r.Semantics > transform.Semantics {
		return nil, fmt.Errorf("%w: %w: its rules have semantics version %d, this program supports up to version %d", ErrRecipe, ErrRule, r.Semantics, transform.Semantics)
	}
	r.setVersioned(r.versioned().Restored(r.Semantics))
	return r, nil
}

// Follow applies the settings to options, whose codec must match r.Codec.
func (r *Recipe) Follow(o *Options) error {
	key, err := ParseKey(r.Key)
	if err != nil {
		return fmt.Errorf("%w: %w", ErrRecipe, err)
	}
	change, err := ParseKeyChange(r.KeyChange)
	if err != nil {
		return fmt.Errorf("%w: %w", ErrRecipe, err)
	}
	if o.KeyRule, err = ParseKeyRule(r.KeyRule); err != nil {
		return fmt.Errorf("%w: %w", ErrRecipe, err)
	}
	o.DDL, o.Rules, o.Transactions = AllDDL, r.Rules, r.Transactions
	if r.DDL != "" {
		if o.DDL, err = ParseDDL(r.DDL); err != nil {
			return fmt.Errorf("%w: %w", ErrRecipe, err)
		}
	}
	o.Delivery, o.CodecID, o.Destination, o.Tables, o.Filter, o.Topic, o.DDLTopic = r.Delivery, r.Codec, r.Destination, r.Tables, r.Filter, r.Topic, r.DDLTopic
	o.DeclaredPeriods, o.Compatibility = r.DeclaredPeriods, r.Compatibility
	o.AllVersions, o.Key, o.KeyColumns, o.KeyChange, o.Tombstones = r.AllVersions, key, r.KeyColumns, change, r.Tombstones
	if o.Oversize, err = ParseOversize(r.Oversize); err != nil {
		return fmt.Errorf("%w: %w", ErrRecipe, err)
	}
	o.MaxMessageBytes, o.DeadLetterTopic = r.MaxMessageBytes, r.DeadLetterTopic
	if r.Oversize != "" {
		o.Headers = r.Headers
		if o.Headers == nil {
			o.Headers = []string{}
		}
	}
	// An option outside the saved settings must not change the messages.
	if got := o.fingerprint(); got != r.fingerprint() {
		return fmt.Errorf("%w: computed fingerprint %s differs from saved fingerprint %s", ErrRecipe, got, r.fingerprint())
	}
	return nil
}
