package repair

import (
	"context"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/control/factory"
	"github.com/binlogmq/binlogmq/control/mirror/drift"
)

// observeKeys tells a Pulsar sink which topics must keep all messages, and which may be compacted
// again. The sink alone knows neither idle tables, nor whether old rows have been published with keys.
func (w *watcher) observeKeys(ctx context.Context) {
	if w.sink.Pulsar == nil || w.sink.Key != "primary_key" || w.sink.Oversize == "split" {
		return
	}
	var patterns []string
	for _, rule := range w.sink.KeyColumns {
		patterns = append(patterns, rule.Table)
	}
	keyless, unproven := map[string]bool{}, map[string]bool{}
	hasKeyColumns := factory.MatchTables(patterns)
	for _, t := range w.Drifts.Tables(w.sink.Name) {
		if t.Topic == "" || !t.Dropped.IsZero() {
			continue
		}
		// Its messages can have keys although the table has none.
		chosenKey := len(patterns) > 0 && hasKeyColumns(t.TableName().WithCaseless(true))
		lacksKey := t.LacksKey() && !chosenKey
		keyless[t.Topic] = keyless[t.Topic] || lacksKey
		unproven[t.Topic] = unproven[t.Topic] || t.Absent > 0 || drift.Decide(t, w.settings).State != admin.TableEqual
	}
	for topic, lacksKey := range keyless {
		if !lacksKey && unproven[topic] {
			continue
		}
		if err := w.Host.ObserveKeys(ctx, w.sink.Name, topic, lacksKey); err != nil {
			w.log.Debug("cannot adapt a topic's compaction to its tables' keys; retrying", "topic", topic, "error", err)
			return
		}
	}
}

// lacksKey reports whether the last comparison found a table without a key.
func (w *watcher) lacksKey(table drift.SinkTable) bool { return w.Drifts.Of(table, "").LacksKey() }
