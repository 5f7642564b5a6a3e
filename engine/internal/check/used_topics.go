package check

import (
	"context"
	"slices"

	"github.com/binlogmq/binlogmq/control/factory"
	"github.com/binlogmq/binlogmq/engine/internal/keyless"
	"github.com/binlogmq/binlogmq/internal/lib/ownership"
)

// usedTopics warns if another tool or pipeline may be writing the topics of a new sink.
func (c *sinkCheck) usedTopics(ctx context.Context) {
	isNew := c.saved == nil && !c.stateUnknown
	if !isNew || c.sink.AllowUsedTopics || c.sectionFailed() {
		return
	}
	used, err := factory.FindUsedTopic(ctx, c.out, firstTopics(c.listedRoutes()))
	f := Finding{Severity: SeverityWarning, Message: "topic " + used + " has another tool's messages"}
	switch {
	case used != "" && c.Config.StartsWithSnapshot(c.sink):
		f.Message += ", so the first start will stop before its snapshot"
		f.Fix = factory.UsedTopicFix
		c.add(f)
	case used != "":
		f.Message += ", and consumers get each change twice if that tool still runs"
		f.Fix = "stop that tool before the first start; verify --rehearse compares its messages with this sink's"
		c.add(f)
	case err != nil && ctx.Err() == nil: // the step reports that
		c.unchecked(SeverityWarning, "whether another tool writes the topics", err)
	case c.sink.Mirror:
		c.overwrittenKeys(ctx)
	}
}

// overwrittenKeys warns if the topics of a new mirror have the messages of another sink.
func (c *sinkCheck) overwrittenKeys(ctx context.Context) {
	hasUniqueKeys := func(r TableRoute) bool { return keyless.Place(ctx, c.previewer, c.nameOf(r)).KeyField != "" }
	topics := firstTopics(slices.DeleteFunc(c.listedRoutes(), hasUniqueKeys))
	states, _ := ownership.InspectTopics(ctx, factory.Ownership(c.out), topics) // readPermission reports an error
	used := slices.DeleteFunc(topics, func(topic string) bool { return !states[topic].HasMessages() })
	if len(used) > 0 {
		c.warn("topics of this new mirror already have messages, and it will overwrite those with the same keys: "+listNames(used),
			"if another pipeline still writes them, give each its own topics, or use a route with unique_keys: true and a key_value for each")
	}
}
