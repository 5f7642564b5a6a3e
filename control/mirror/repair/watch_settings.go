package repair

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/binlogmq/binlogmq/control/factory"
	"github.com/binlogmq/binlogmq/control/mirror/drift"
	"github.com/binlogmq/binlogmq/control/mirror/verify"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

// settingsRecheck is how long a topic's settings count as right, unless it is seen to expire messages.
const settingsRecheck = time.Hour

// topicSettings is what a watcher knows about the settings of a mirror's topics.
type topicSettings struct {
	since    time.Time
	asked    map[string]bool
	keyed    map[string]bool     // whether all tables of a topic have keys; only for those that have had commands
	commands map[string][]string // that an operator has yet to run
}

// watchSettings reports the commands that a mirror's topics need, until ctx ends. It soon notices
// that they have run, and otherwise asks the broker only once an hour.
func (w *watcher) watchSettings(ctx context.Context) {
	if !factory.CompactsTopics(w.sink) || w.OnTopicCommands == nil {
		return
	}
	defer w.OnTopicCommands(w.sink.Name, "")
	known := topicSettings{commands: map[string][]string{}}
	var next time.Time
	round := 0
	w.repeat(ctx, func() {
		began, tables := time.Now(), w.tables.Load()
		if began.Before(next) || tables == nil {
			return
		}
		if began.Sub(known.since) > settingsRecheck {
			known = topicSettings{since: began, asked: map[string]bool{}, keyed: map[string]bool{}, commands: known.commands}
		}
		maps.DeleteFunc(known.commands, func(topic string, _ []string) bool { return tables.byTopic[topic] == nil })
		if err := w.askSettings(ctx, tables, &known, w.dueSettings(tables, &known, round)); err != nil {
			w.log.Debug("cannot read the settings of the mirror's topics; retrying", "error", errcode.Line(err))
		}
		text := ""
		if warning, ok := factory.TopicCommands(known.commands); ok {
			text = warning.Error()
		}
		w.OnTopicCommands(w.sink.Name, text)
		round++
		next = w.nextRound(began)
	})
}

// dueSettings returns the topics that are new, and some of those that may have changed.
func (w *watcher) dueSettings(tables *tableList, known *topicSettings, round int) (due []string) {
	var again []string
	for _, topic := range tables.topics {
		keyed, described := known.keyed[topic]
		switch {
		case described && !keyed:
		case !known.asked[topic]:
			due = append(due, topic)
		case known.commands[topic] != nil, w.Drifts.Of(tables.byTopic[topic][0], "").CompactCommand != "":
			again = append(again, topic)
		}
	}
	return append(due, inTurn(again, w.topicsAtOnce(), round)...)
}

// askSettings updates what is known about some topics. It never advises to compact a topic before it
// has seen that its tables have keys.
func (w *watcher) askSettings(ctx context.Context, tables *tableList, known *topicSettings, topics []string) error {
	if len(topics) == 0 {
		return nil
	}
	v, err := w.newVerifier(w.verifyOptions(func(verify.Progress) {}))
	if err != nil {
		return err
	}
	defer v.Close()
	for part := range slices.Chunk(topics, w.topicsAtOnce()) {
		commands, err := v.MirrorCommands(ctx, part)
		if err != nil {
			return err
		}
		if err := w.describeKeys(ctx, v, tables, known, commands); err != nil {
			return err
		}
		for _, topic := range part {
			known.asked[topic] = true
			delete(known.commands, topic)
			if known.keyed[topic] && commands[topic] != nil {
				known.commands[topic] = commands[topic]
			}
		}
	}
	return nil
}

// describeKeys completes known.keyed for the topics that have commands. A table that cannot be read counts
// as one without a key. Its state says why.
func (w *watcher) describeKeys(ctx context.Context, v *verify.Verifier, tables *tableList, known *topicSettings, commands map[string][]string) error {
	unknown := map[drift.SinkTable]bool{}
	for topic := range commands {
		if _, described := known.keyed[topic]; !described {
			for _, table := range tables.byTopic[topic] {
				unknown[table] = true
			}
		}
	}
	if len(unknown) == 0 {
		return nil
	}
	withKeys, err := v.TablesWithKeys(ctx, func(n tablename.Ref) bool { return unknown[w.sinkTable(n)] })
	if err != nil {
		return err
	}
	for table := range unknown {
		known.keyed[tables.topicOf[table]] = true
	}
	for _, name := range withKeys {
		delete(unknown, w.sinkTable(name))
	}
	for table := range unknown {
		known.keyed[tables.topicOf[table]] = false
	}
	return nil
}
