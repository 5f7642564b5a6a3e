package bridge

import (
	"fmt"
	"strings"

	"github.com/binlogmq/binlogmq/internal/shape/encode"
)

// DDL chooses the statements that are published.
type DDL uint8

// DDL selection modes.
const (
	CapturedDDL DDL = iota // statements on the sink's tables (by old or new name), on databases that may contain them, or naming no object
	AllDDL                 // all statements from the source
)

var ddlNames = []string{"captured", "all"}

// String returns the choice as it is written in a configuration.
func (d DDL) String() string { return name(ddlNames, int(d)) }

// ParseDDL is the inverse of String; "" is CapturedDDL.
func ParseDDL(s string) (DDL, error) {
	i, err := parseName("ddl", ddlNames, s)
	return DDL(i), err
}

// Key chooses the message key.
type Key uint8

// Message key modes. Rows without a key are partitioned by table, so that
// replay is deterministic (I5).
const (
	PrimaryKey Key = Key(encode.PrimaryKey) // the table's primary key, in the codec's form
	TableKey   Key = Key(encode.TableKey)   // "schema.table": all rows of a table in one partition
	NoKey      Key = Key(encode.NoKey)      // messages have no key; partitioned by table
)

var keyNames = []string{"primary_key", "table", "none"}

// String returns the choice as it is written in a configuration.
func (k Key) String() string { return name(keyNames, int(k)) }

// ParseKey is the inverse of String; "" is PrimaryKey.
func ParseKey(s string) (Key, error) {
	i, err := parseName("key", keyNames, s)
	return Key(i), err
}

// KeyRule chooses the key of a table that has a unique NOT NULL key but no
// primary key.
type KeyRule uint8

// The key rules.
const (
	AutoKeys   KeyRule = iota // UniqueKeys for a new sink; an existing sink keeps its rule
	UniqueKeys                // always use the unique key
	LegacyKeys                // use it only with binlog_row_metadata=FULL
)

var keyRuleNames = []string{"auto", "unique", "legacy"}

// String returns the rule's name in a configuration.
func (k KeyRule) String() string { return name(keyRuleNames, int(k)) }

// ParseKeyRule is the inverse of String; "" is AutoKeys.
func ParseKeyRule(s string) (KeyRule, error) {
	i, err := parseName("key_rule", keyRuleNames, s)
	return KeyRule(i), err
}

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

// KeyColumns names the key columns of some tables, in key order.
type KeyColumns struct {
	Tables  []string `json:"tables"` // patterns in tablefilter syntax
	Columns []string `json:"columns"`
}

// KeyChange selects how to publish an update that changes the message key.
type KeyChange uint8

// Key change modes.
const (
	SplitKeyChange  KeyChange = iota // delete with the old key, then insert with the new one
	UpdateKeyChange                  // one update, with the new key
)

var keyChangeNames = []string{"split", "update"}

// String returns the choice as it is written in a configuration.
func (k KeyChange) String() string { return name(keyChangeNames, int(k)) }

// ParseKeyChange is the inverse of String; "" is SplitKeyChange.
func ParseKeyChange(s string) (KeyChange, error) {
	i, err := parseName("key_change", keyChangeNames, s)
	return KeyChange(i), err
}

// Oversize selects how to handle a message that exceeds its topic's limit.
type Oversize uint8

// Oversize policies. The last three use Options.MaxMessageBytes if set, or else
// the topic's limit at its first use in the epoch. A replay therefore makes the
// same decisions even if the broker's limit has changed (I5).
const (
	StopOversize       Oversize = Oversize(encode.StopOversize)       // stop before the message; without MaxMessageBytes the broker decides, so compression may make it fit
	StubOversize       Oversize = Oversize(encode.StubOversize)       // the largest columns are replaced by their lengths and digests
	SplitOversize      Oversize = Oversize(encode.SplitOversize)      // the value is split across several messages
	DeadLetterOversize Oversize = Oversize(encode.DeadLetterOversize) // send a stub, and the full message to DeadLetterTopic, split if necessary
)

// String returns the choice as it is written in a configuration.
func (o Oversize) String() string { return name(encode.OversizeNames, int(o)) }

// ParseOversize is the inverse of String; "" is StopOversize.
func ParseOversize(s string) (Oversize, error) {
	i, err := parseName("oversize", encode.OversizeNames, s)
	return Oversize(i), err
}

// Names selects a broker's topic naming rules.
type Names uint8

// The rules for topic names.
const (
	AnyNames    Names = Names(encode.AnyNames)    // no rule: any non-empty name
	KafkaNames  Names = Names(encode.KafkaNames)  // 1 to 249 of A-Z a-z 0-9 . _ -, neither "." nor ".."
	PulsarNames Names = Names(encode.PulsarNames) // [persistent://tenant/namespace/]topic; no character that breaks a URL
)

func name(names []string, i int) string {
	if i < len(names) {
		return names[i]
	}
	return "unknown"
}

func parseName(what string, names []string, s string) (int, error) {
	if s == "" {
		return 0, nil
	}
	for i, n := range names {
		if n == s {
			return i, nil
		}
	}
	return 0, fmt.Errorf("%s: unknown value %q, expected one of %s", what, s, strings.Join(names, ", "))
}
