package check

import "context"

// otherCluster warns that the saved state belongs to another cluster than the sink's.
func (c *sinkCheck) otherCluster(ctx context.Context) (moves bool) {
	if c.saved == nil || c.sectionFailed() {
		return false
	}
	move, _ := c.publisher.Bridge.CheckCluster(ctx, c.saved) // the broker check reports an error
	if move == "" {
		return false
	}
	fill := "run `binlogmq snapshot start` afterwards"
	if c.sink.AutoRepair != nil {
		fill = "auto_repair publishes the rows again"
	}
	c.warn("the sink moves "+move+", whose topics lack its earlier messages", "check the broker addresses; if the move is intended, "+fill)
	return true
}
