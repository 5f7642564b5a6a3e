package bridge

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/binlogmq/binlogmq/bridge/encode"
	"github.com/binlogmq/binlogmq/bridge/transform"
	"github.com/binlogmq/binlogmq/internal/lib/lists"
	"github.com/binlogmq/binlogmq/internal/lib/syntax/headername"
)

// recipeVersion is the version of the layout of Recipe.
const recipeVersion = 1

// Recipe holds the output settings: everything that determines a row's
// messages, their routing and their sequences, except for the partition counts
// in State. Its hash is the fingerprint.
//
// The cursor's state stores the settings used for messages after the cursor.
// After a crash, those messages are replayed with the stored settings even if
// the configuration has changed (I5). A Recipe contains no secrets.
type Recipe encode.Settings

// recipe returns the settings to save. It omits those that a replay does not
// depend on, and the values that earlier releases implied.
func (o *Options) recipe() *Recipe {
	r := Recipe(o.Settings)
	r.Version = recipeVersion
	r.Rule = countingRule
	if o.DDLTopic == "" || o.DDL == encode.AllDDL {
		r.DDL = ""
	}
	if o.DDLTopic == "" {
		r.Headers = lists.Without(r.Headers, headername.Tables)
	}
	if o.Rules.IsZero() {
		r.Rules = transform.Rules{ByName: o.Rules.ByName}
	}
	if o.KeyRule == AutoKeys {
		r.KeyRule = ""
	}
	if o.Oversize == encode.StopOversize {
		r.Oversize, r.MaxMessageBytes, r.DeadLetterTopic, r.Headers = "", 0, "", nil
		r.ExtraHeaders = nil
	}
	r.Semantics = r.versioned().Semantics()
	return &r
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
	written.OldKeyTombstones = false // no key sets it, and release 1.0 lacks it
	written.Semantics = 0
	if !r.Rules.IsZero() {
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

// Follow applies the settings to options, whose codec must match r.CodecID. It is the
// inverse of Options.recipe. Headers that were not saved keep their current values.
func (r *Recipe) Follow(o *Options) error {
	saved := encode.Settings(*r)
	saved.DDL = cmp.Or(r.DDL, encode.AllDDL)
	saved.KeyRule = cmp.Or(r.KeyRule, AutoKeys)
	if r.Oversize == "" {
		saved.Oversize = encode.StopOversize
		saved.Headers = o.Headers
		saved.ExtraHeaders = o.ExtraHeaders
	}
	if err := saved.CheckChoices(); err != nil {
		return fmt.Errorf("%w: %w", ErrRecipe, err)
	}
	o.Settings = saved
	// Settings that this version would save differently may have had another meaning.
	if got := o.fingerprint(); got != r.fingerprint() {
		return fmt.Errorf("%w: computed fingerprint %s differs from saved fingerprint %s", ErrRecipe, got, r.fingerprint())
	}
	return nil
}

// FilterPatterns returns the patterns of Filter, as they are written.
func (r *Recipe) FilterPatterns() []string {
	return strings.FieldsFunc(r.Filter, func(c rune) bool { return c == ',' })
}
