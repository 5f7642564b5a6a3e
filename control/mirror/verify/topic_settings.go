package verify

import (
	"context"

	"github.com/binlogmq/binlogmq/internal/lib/silence"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

// MirrorCommands is sink.Broker.MirrorCommands. It fails if the broker is silent for too long.
func (v *Verifier) MirrorCommands(ctx context.Context, topics []string) (map[string][]string, error) {
	bounded, cancel := silence.Limit(ctx, v.env.brokerWait())
	defer cancel()
	return v.env.broker.MirrorCommands(bounded, topics)
}

// TablesWithKeys returns the selected tables that can be read, and whose messages have the keys of rows.
func (v *Verifier) TablesWithKeys(ctx context.Context, selected func(tablename.Ref) bool) (names []tablename.Ref, _ error) {
	s, err := v.env.prepare(ctx, selected)
	if err != nil {
		return nil, err
	}
	for _, t := range s.tables {
		if len(t.layout.Key) > 0 {
			names = append(names, t.name)
		}
	}
	return names, nil
}
