package verify

import (
	"bytes"
	"context"
	"maps"
	"slices"

	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/control/factory"
	"github.com/binlogmq/binlogmq/control/mirror/verify/message"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
	"github.com/binlogmq/binlogmq/sink"
)

// outboxOf returns the rule that makes a table an outbox, or nil.
func (s *services) outboxOf(name tablename.Ref) *config.Outbox {
	i := slices.IndexFunc(s.sink.Outbox, func(o config.Outbox) bool { return matches([]string{o.Table}, name) })
	if i < 0 {
		return nil
	}
	return &s.sink.Outbox[i]
}

// followEvents lists the events that have Options.Key as their ID or message key. The row is usually
// gone, so it reads every topic that the sink has used and that the outbox can route to.
func (s *selection) followEvents(ctx context.Context, outbox *config.Outbox, r *Result) error {
	if len(s.env.opts.Key) != 1 {
		return errcode.CLIUsage.New("the table is an outbox").WithFix("give one --key, with an event's ID or message key")
	}
	topics := slices.DeleteFunc(slices.Sorted(maps.Keys(s.env.saved.Partitions)), func(topic string) bool {
		return !factory.OutboxMayUse(*outbox, topic) || len(s.env.routedTo(topic)) > 0
	})
	r.Topic = outbox.Topic
	r.KeyHistory = &KeyHistory{Outbox: true, Messages: []KeyMessage{}}
	for _, name := range topics {
		if err := s.listEvents(ctx, name, r.KeyHistory); err != nil {
			return err
		}
	}
	if len(s.env.sink.Columns)+len(s.env.destination.Columns) > 0 {
		r.hideKeys()
	}
	return nil
}

func (s *selection) listEvents(ctx context.Context, name string, h *KeyHistory) error {
	reader := &topicReader{env: s.env, selection: s, topic: &topic{name: name}}
	if err := reader.findPartitions(ctx); err != nil {
		return err
	}
	isWanted := func(text []byte) bool { return string(bytes.Trim(text, `"`)) == s.env.opts.Key[0] } // key_format: json quotes it
	hasID := func(header sink.Header) bool { return header.Name == "id" && isWanted(header.Value) }
	progress := s.startStep(Progress{Step: "reading topic " + name, Unit: "messages"}, s.env.opts.MessageRate)
	for _, p := range reader.partitions {
		p.Retained = true
		err := reader.readPartition(ctx, p, func(r *sink.Record) error {
			switch {
			case !isWanted(r.Key) && !slices.ContainsFunc(r.Headers, hasID):
			case len(h.Messages) == maxListedMessages:
				h.Omitted++
				h.Messages = h.Messages[1:]
				fallthrough
			default:
				m := s.env.newKeyMessage(p.Partition, r, &message.Key{Text: r.Key}, nil)
				m.Op = opEvent
				m.Topic = name
				h.Messages = append(h.Messages, m)
			}
			return progress.add(ctx, 1)
		})
		if err != nil {
			return err
		}
	}
	return nil
}
