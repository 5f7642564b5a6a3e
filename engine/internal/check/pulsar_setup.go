package check

import (
	"context"
	"slices"

	"github.com/binlogmq/binlogmq/control/factory"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/internal/lib/pulsarsetup"
)

const setupSubject = "what an administrator must prepare"

// surveyPulsar must follow declareTopics.
func (c *sinkCheck) surveyPulsar(ctx context.Context, topics []string) {
	unreachable := func(f Finding) bool { return f.Section == c.section && f.Code == string(errcode.PulsarUnreachable) }
	if c.update != nil || slices.ContainsFunc(c.findings, unreachable) {
		return
	}
	needs, err := factory.PulsarSetup(ctx, c.out, topics)
	if err != nil && ctx.Err() == nil && !c.sectionFailed() {
		c.unchecked(SeverityWarning, setupSubject, err)
	}
	c.pulsarNeeds = append(c.pulsarNeeds, needs...)
}

// reportPulsarSetup adds one script for all sinks. Each sink has reported its problems itself.
func (c *checker) reportPulsarSetup() {
	if script := pulsarsetup.Script(c.pulsarNeeds); script != "" {
		c.section = "Pulsar"
		c.add(Finding{Code: string(errcode.PulsarSetupNeeded), Message: "a Pulsar administrator must run these commands, in this order", Fix: script})
	}
}
