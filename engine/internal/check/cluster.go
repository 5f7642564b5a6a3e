package check

import (
	"context"

	"github.com/binlogmq/binlogmq/bridge"
	"github.com/binlogmq/binlogmq/control/factory"
)

// otherCluster warns that the saved state belongs to another cluster than the sink's.
func (c *checker) otherCluster(ctx context.Context, saved *bridge.State, p *factory.Publisher) (moves bool) {
	if saved == nil || c.sectionFailed() {
		return false
	}
	move, _ := p.Bridge.CheckCluster(ctx, saved) // the broker check reports an error
	if move == "" {
		return false
	}
	fill := "run `binlogmq snapshot start` afterwards"
	if p.Config.AutoRepair != nil {
		fill = "auto_repair publishes the rows again"
	}
	c.warn("the sink moves "+move+", whose topics lack its earlier messages", "check the broker addresses; if the move is intended, "+fill)
	return true
}
