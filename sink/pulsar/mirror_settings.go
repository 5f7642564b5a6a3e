package pulsar

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"time"

	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/internal/lib/silence"
	"github.com/binlogmq/binlogmq/sink"
)

// MirrorCommands implements sink.Broker.
func (s *Sink) MirrorCommands(ctx context.Context, topics []string) (map[string][]string, error) {
	all := map[string][]string{}
	for _, topic := range topics {
		name, err := parseTopic(topic)
		if err != nil || s.threshold(name) == 0 { // its first message reports the error
			continue
		}
		commands, err := s.mirrorCommands(ctx, name)
		if err != nil {
			return nil, err
		}
		if len(commands) > 0 {
			all[topic] = commands
		}
		silence.Progress(ctx)
	}
	return all, nil
}

func (s *Sink) mirrorCommands(ctx context.Context, n topicName) (commands []string, _ error) {
	compact, err := s.CompactCommand(ctx, n.full)
	if compact != "" {
		commands = append(commands, compact)
	}
	if err != nil || s.opt.EraseWithin == 0 || s.admin == nil {
		return commands, err
	}
	exists, _, err := s.admin.lookup(ctx, n)
	if !exists {
		return commands, unlessWithheld(err)
	}
	p, err := s.admin.retentionScope(ctx, n)
	tooLong := p.Minutes < 0 || p.Minutes > int64(s.opt.longestKeep()/time.Minute)
	if err != nil || !tooLong || p.MB == 0 {
		return commands, unlessWithheld(err)
	}
	// The retention may be all that keeps the rows, so it must not end before they are compacted.
	compacted, err := s.compacts(ctx, n)
	if err != nil {
		return commands, unlessWithheld(err)
	}
	if !compacted {
		commands = []string{p.compactCommand(), "pulsar-admin topics compact " + errcode.ShellWord(n.full)}
	}
	return append(commands, fmt.Sprintf("pulsar-admin %s set-retention --time 0 --size 0 %s", p.group, errcode.ShellWord(p.target))), nil
}

// KeepsKeysFor implements sink.Broker. The hold is no evidence, because nothing shows what it has released.
func (s *Sink) KeepsKeysFor(ctx context.Context, topic string) (time.Duration, error) {
	name, err := parseTopic(topic)
	if err != nil {
		return 0, err
	}
	command, err := s.CompactCommand(ctx, topic)
	if err != nil {
		return 0, err
	}
	if command == "" {
		return sink.Forever, nil
	}
	p, err := s.admin.retentionScope(ctx, name)
	switch {
	case errors.Is(err, errNoAdmin):
		return 0, nil
	case err != nil || p.MB >= 0: // a limit on the size can be reached at any time
		return 0, unlessWithheld(err)
	}
	return time.Duration(max(p.Minutes, 0)) * time.Minute, nil
}

// retentionScope is the retention of a topic, with the level at which its policies can be changed.
type retentionScope struct {
	retention
	group, target string // words of a pulsar-admin command
}

func (a *admin) retentionScope(ctx context.Context, n topicName) (p retentionScope, err error) {
	if a == nil {
		return p, errNoAdmin
	}
	p.group, p.target = "topicPolicies", n.full
	p.retention, err = a.retention(ctx, n)
	if isStatus(err, http.StatusMethodNotAllowed) { // topic policies are disabled
		p.group, p.target = "namespaces", n.namespace
		err = a.get(ctx, "namespaces/"+n.namespace+"/retention", &p.retention)
	}
	return p, err
}

func (p retentionScope) compactCommand() string {
	return fmt.Sprintf("pulsar-admin %s set-compaction-threshold --threshold %dM %s", p.group, compactionThreshold>>20, errcode.ShellQuote(p.target))
}
