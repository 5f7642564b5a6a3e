package factory

import (
	"context"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"slices"

	"github.com/binlogmq/binlogmq/bridge"
	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/connector"
	"github.com/binlogmq/binlogmq/connector/schema"
	"github.com/binlogmq/binlogmq/connector/snapshot"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/tablefilter"
	"github.com/binlogmq/binlogmq/internal/value/removal"
	"github.com/binlogmq/binlogmq/meta"
)

// SourceState is the saved state that every reader of a destination must share
// to assign the same ordinals. The zero value suffices for queries.
type SourceState struct {
	History   *schema.History
	Snapshots *snapshot.Log
	Skips     []meta.Skip
	Selector  *connector.Selector

	ReplicaSeed string                                   // see connector.Options
	FormerHost  string                                   // likewise
	Gap         event.TxnID                              // likewise
	OnGap       func(context.Context, event.TxnID) error // likewise
	Purge       string                                   // likewise
	OnPurge     func(context.Context, string) error      // likewise

	Replay *bridge.Recipe       // the saved output settings, for the reader of a replay
	Line   func(key string) int // see DestinationLines; may be nil

	OnTable     func(schema, table string) // see tablefilter.Observe; may be nil
	OnStatement func(*event.Statement)     // see connector.Options; may be nil
	OnRows      func(*event.Table)         // likewise
	Drift       event.DriftRecorder        // likewise

	RuleDigest   func() string               // likewise
	WantsParents func() bool                 // likewise
	SkipsUpdates func(clients []string) bool // likewise

	GuardRemovals removal.NewGuard // likewise

	NeededColumns func(context.Context, []string, *event.Table) ([]bool, error)            // likewise
	HeldBack      func(clients []string) func(connector.TableName) bool                    // likewise
	Recipients    func(context.Context, *snapshot.Request) (connector.RecipientsOf, error) // likewise
}

// NewSource returns the main connector of a destination.
func NewSource(d *config.Destination, k SourceState, log *slog.Logger) (*connector.Connector, error) {
	return NewReader(d, k, log, 0)
}

// SideReader returns a reader number for a command or a scan. It is random, because other
// processes may read for the same destination, and the source evicts one of two equal readers.
func SideReader() int { return 1<<20 + rand.IntN(1<<30) }

// NewReader returns a connector whose replica identity is derived from number.
// Concurrent connectors need different numbers; 0 is the main one.
func NewReader(d *config.Destination, k SourceState, log *slog.Logger, number int) (*connector.Connector, error) {
	tables, err := tablefilter.New(d.Tables)
	if err != nil {
		return nil, err
	}
	tablefilter.Observe(tables, k.OnTable)
	tls, err := d.Source.TLS.Client()
	if err != nil {
		return nil, fmt.Errorf("destination %s: source.%w", d.Name, err)
	}
	password, err := mysqlPassword("source", d.Source.User, d.Source.PasswordFile, d.Source.AWSIAM)
	if err != nil {
		return nil, fmt.Errorf("destination %s: %w", d.Name, err)
	}
	columns, err := columnSelector(d, k)
	if err != nil {
		return nil, err
	}
	byGTID, byPosition := map[event.GTID]int64{}, map[event.TxnID]int64{}
	for _, skip := range k.Skips {
		if t := skip.Transaction(); t.GTID.IsZero() {
			byPosition[t] = skip.Ordinals
		} else {
			byGTID[t.GTID] = skip.Ordinals
		}
	}
	mirrors := 0
	for i := range d.Sinks {
		if d.Sinks[i].AutoRepair != nil {
			mirrors++
		}
	}
	queryLength := RowQueryLength(d)
	if k.Replay != nil {
		queryLength = k.Replay.RowQueryLength
	}
	c, err := connector.New(connector.Options{
		Config: *d, TLS: tls, PasswordFunc: password, Origin: mysqlOrigin(d.Source.TLS, d.Source.AWSIAM),
		Tables: tables, Columns: columns, RowQueryLength: queryLength, Reader: number, Logger: log,
		History: k.History, Snapshots: k.Snapshots, Selector: k.Selector, Skips: byGTID, SkipsAt: byPosition,
		ReplicaSeed: k.ReplicaSeed, FormerHost: k.FormerHost, Gap: k.Gap, OnGap: k.OnGap, Purge: k.Purge, OnPurge: k.OnPurge,
		LaterNames: HasColumnRules(d), RulesNameColumns: NamesColumns(d), OnStatement: k.OnStatement, OnRows: k.OnRows, Defaults: NeedsDefaults(d),
		WantsParents: k.WantsParents, SkipsUpdates: k.SkipsUpdates, GuardRemovals: k.GuardRemovals, RuleDigest: k.RuleDigest,
		NeededColumns: k.NeededColumns, HeldBack: k.HeldBack, Recipients: k.Recipients,
		Drift: k.Drift, Mirrors: mirrors, RepairsCascades: mirrors > 0 && mirrors == len(d.Sinks),
	})
	if err != nil {
		return nil, fmt.Errorf("destination %s: %w", d.Name, err)
	}
	return c, nil
}

// NeedsDefaults reports whether messages of a destination show column defaults.
func NeedsDefaults(d *config.Destination) bool {
	return slices.ContainsFunc(d.Sinks, func(s config.Sink) bool {
		return s.Compatibility == config.CompatibleDebezium || s.Codec == "debezium" && *s.Debezium.Schemas
	})
}

// RowQueryLength returns how many characters of the SQL behind rows a destination's sinks need.
func RowQueryLength(d *config.Destination) (longest int) {
	for i := range d.Sinks {
		longest = max(longest, d.Sinks[i].RowQueryLength())
	}
	return longest
}

// Versioned returns the value of system_versioned in saved output settings.
func Versioned(r *bridge.Recipe) string {
	switch {
	case r.AllVersions:
		return config.VersionedRaw
	case r.DeclaredPeriods:
		return config.VersionedCurrent
	}
	return config.VersionedLive
}

// MatchTables returns a test for the tables that every list of validated patterns
// includes.
func MatchTables(lists ...[]string) func(connector.TableName) bool {
	var filters []*tablefilter.Filter
	for _, patterns := range lists {
		if f, err := tablefilter.New(patterns); err == nil {
			filters = append(filters, f)
		}
	}
	return func(t connector.TableName) bool {
		return !slices.ContainsFunc(filters, func(f *tablefilter.Filter) bool { return !f.For(t.Caseless).Match(t.Schema, t.Table) })
	}
}

// UnlistedTables is [tablefilter.Unlisted] for a listing of the source.
func UnlistedTables(listed []connector.TableName, lists ...[]string) (unlisted []connector.TableName) {
	var names []tablefilter.Names
	caseless := false
	for _, t := range listed {
		names = append(names, tablefilter.Names{Schema: t.Schema, Table: t.Table})
		caseless = t.Caseless
	}
	for _, n := range tablefilter.Unlisted(names, lists...) {
		unlisted = append(unlisted, connector.TableName{Schema: n.Schema, Table: n.Table, Caseless: caseless})
	}
	return unlisted
}
