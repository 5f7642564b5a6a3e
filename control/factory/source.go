package factory

import (
	"fmt"
	"log/slog"
	"math/rand/v2"
	"slices"

	"github.com/binlogmq/binlogmq/bridge"
	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/connector"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/tablefilter"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
	"github.com/binlogmq/binlogmq/meta"
)

// SourceState is the saved state that every reader of a destination must share
// to assign the same ordinals. The zero value suffices for queries.
type SourceState struct {
	connector.Env

	Skips   []meta.Skip
	Replay  *bridge.Recipe             // the saved output settings, for the reader of a replay
	Line    func(key string) int       // see DestinationLines; may be nil
	OnTable func(schema, table string) // see tablefilter.Observe; may be nil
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
		return nil, fmt.Errorf("pipeline %s: source.%w", d.Name, err)
	}
	password, err := mysqlPassword("source", d.Source.User, d.Source.PasswordFile, d.Source.AWSIAM)
	if err != nil {
		return nil, fmt.Errorf("pipeline %s: %w", d.Name, err)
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
	queryLength := rowQueryLength(d)
	if k.Replay != nil {
		queryLength = k.Replay.RowQueryLength
	}
	c, err := connector.New(connector.Options{
		Config: *d, TLS: tls, PasswordFunc: password, Origin: mysqlOrigin(d.Source.TLS, d.Source.AWSIAM),
		Tables: tables, Columns: columns, RowQueryLength: queryLength, Reader: number, Logger: log,
		Env: k.Env, Skips: byGTID, SkipsAt: byPosition,
		LaterNames: HasColumnRules(d), RulesNameColumns: NamesColumns(d), Defaults: needsDefaults(d),
		Mirrors: mirrors, RepairsCascades: mirrors > 0 && mirrors == len(d.Sinks),
	})
	if err != nil {
		return nil, fmt.Errorf("pipeline %s: %w", d.Name, err)
	}
	return c, nil
}

// NeedsNewReader reports whether the edited sinks of next need something that a reader for old cannot give them.
func NeedsNewReader(old, next *config.Destination) bool {
	lacksDefaults := needsDefaults(next) && !needsDefaults(old)
	lacksQueries := rowQueryLength(next) > rowQueryLength(old)
	// Without a schema history, only a reader that opens with rules keeps the table names that they need after a failover.
	lacksNames := next.Schema == "log" && MayHoldBack(next) && !MayHoldBack(old)
	// Chunks that are being read count on the sink to publish every update.
	startsSkipping := slices.ContainsFunc(next.Sinks, func(s config.Sink) bool {
		return s.SkipUnchanged && slices.ContainsFunc(old.Sinks, func(was config.Sink) bool { return was.Name == s.Name && !was.SkipUnchanged })
	})
	return lacksDefaults || lacksQueries || lacksNames || startsSkipping
}

// needsDefaults reports whether messages of a destination show column defaults.
func needsDefaults(d *config.Destination) bool {
	return slices.ContainsFunc(d.Sinks, func(s config.Sink) bool {
		return s.Compatibility == config.CompatibleDebezium || s.Codec == "debezium" && *s.Debezium.Schemas
	})
}

// rowQueryLength returns how many characters of the SQL behind rows a destination's sinks need.
func rowQueryLength(d *config.Destination) (longest int) {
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
func MatchTables(lists ...[]string) func(tablename.Ref) bool {
	var filters []*tablefilter.Filter
	for _, patterns := range lists {
		if f, err := tablefilter.New(patterns); err == nil {
			filters = append(filters, f)
		}
	}
	return func(t tablename.Ref) bool {
		return !slices.ContainsFunc(filters, func(f *tablefilter.Filter) bool { return !f.MatchRef(t) })
	}
}

// UnlistedTables is [tablefilter.Unlisted] for a listing of the source.
func UnlistedTables(listed []tablename.Ref, lists ...[]string) (unlisted []tablename.Ref) {
	var names []tablename.Name
	caseless := false
	for _, t := range listed {
		names = append(names, t.Name)
		caseless = t.Caseless
	}
	for _, n := range tablefilter.Unlisted(names, lists...) {
		unlisted = append(unlisted, n.WithCaseless(caseless))
	}
	return unlisted
}
