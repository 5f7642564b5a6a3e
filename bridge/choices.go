package bridge

import "github.com/binlogmq/binlogmq/internal/shape/encode"

// DDL chooses the statements that are published.
type DDL = encode.DDL

// DDL selection modes.
const (
	CapturedDDL = encode.CapturedDDL // statements on the sink's tables (by old or new name), on databases that may contain them, or naming no object
	AllDDL      = encode.AllDDL      // all statements from the source
)

// ParseDDL is the inverse of String; "" is CapturedDDL.
func ParseDDL(s string) (DDL, error) { return encode.DDLNames.Parse("ddl", s) }

// Key chooses the message key.
type Key = encode.Key

// Message key modes. Rows without a key are partitioned by table, so that
// replay is deterministic (I5).
const (
	PrimaryKey = encode.PrimaryKey // the table's primary key, in the codec's form
	TableKey   = encode.TableKey   // "schema.table": all rows of a table in one partition
	NoKey      = encode.NoKey      // messages have no key; partitioned by table
)

// ParseKey is the inverse of String; "" is PrimaryKey.
func ParseKey(s string) (Key, error) { return encode.KeyNames.Parse("key", s) }

// KeyRule chooses the key of a table that has a unique NOT NULL key but no
// primary key.
type KeyRule uint8

// The key rules.
const (
	AutoKeys   KeyRule = iota // UniqueKeys for a new sink; an existing sink keeps its rule
	UniqueKeys                // always use the unique key
	LegacyKeys                // use it only with binlog_row_metadata=FULL
)

var keyRuleNames = encode.Enum[KeyRule]{"auto", "unique", "legacy"}

// String returns the rule's name in a configuration.
func (k KeyRule) String() string { return keyRuleNames.Name(k) }

// ParseKeyRule is the inverse of String; "" is AutoKeys.
func ParseKeyRule(s string) (KeyRule, error) { return keyRuleNames.Parse("key_rule", s) }

// For resolves AutoKeys for a sink with the saved state st, which may be nil.
func (k KeyRule) For(st *State) KeyRule {
	switch {
	case k != AutoKeys:
		return k
	case st == nil || st.UniqueKeys:
		return UniqueKeys
	}
	return LegacyKeys
}

// KeyColumns names the key Columns, in key order, of the tables that match the
// patterns in Tables.
type KeyColumns = encode.KeyColumns

// KeyChange selects how to publish an update that changes the message key.
type KeyChange = encode.KeyChange

// Key change modes.
const (
	SplitKeyChange  = encode.SplitKeyChange  // delete with the old key, then insert with the new one
	UpdateKeyChange = encode.UpdateKeyChange // one update, with the new key
)

// ParseKeyChange is the inverse of String; "" is SplitKeyChange.
func ParseKeyChange(s string) (KeyChange, error) { return encode.KeyChangeNames.Parse("key_change", s) }

// Oversize selects how to handle a message that exceeds its topic's limit.
type Oversize = encode.Oversize

// Oversize policies. The last three use Options.MaxMessageBytes if set, or else
// the topic's limit at its first use in the epoch. A replay therefore makes the
// same decisions even if the broker's limit has changed (I5).
const (
	StopOversize       = encode.StopOversize       // stop before the message; without MaxMessageBytes the broker decides, so compression may make it fit
	StubOversize       = encode.StubOversize       // the largest columns are replaced by their lengths and digests
	SplitOversize      = encode.SplitOversize      // the value is split across several messages
	DeadLetterOversize = encode.DeadLetterOversize // send a stub, and the full message to DeadLetterTopic, split if necessary
)

// ParseOversize is the inverse of String; "" is StopOversize.
func ParseOversize(s string) (Oversize, error) { return encode.OversizeNames.Parse("oversize", s) }

// Names selects a broker's topic naming rules.
type Names = encode.Names

// The rules for topic names.
const (
	AnyNames    = encode.AnyNames    // no rule: any non-empty name
	KafkaNames  = encode.KafkaNames  // 1 to 249 of A-Z a-z 0-9 . _ -, neither "." nor ".."
	PulsarNames = encode.PulsarNames // [persistent://tenant/namespace/]topic; no character that breaks a URL
)
