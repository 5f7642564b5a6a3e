package repair

import (
	"cmp"
	"math"
	"time"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/control/mirror/verify"
)

func setProgress(c *admin.Comparison, at verify.Progress) {
	c.Step = at.Step
	c.Unit = at.Unit
	c.Done = at.Done
	c.Total = at.Total
	c.SecondsLeft = int64(math.Ceil(at.Left.Seconds()))
	if at.Passes > 0 {
		c.Pass = at.Pass
		c.Passes = at.Passes
	}
}

// whilePaused returns the progress to show during a pause. A step without a unit, such as
// "waiting for the stream", begins only after the pause, and would name the wrong cause.
func whilePaused(at verify.Progress) verify.Progress {
	const paused = "paused for auto_repair.load"
	if at.Unit == "" {
		at.Step = paused
	} else {
		at.Step += " (" + paused + ")"
	}
	return at
}

// indexProgress shows the build of one sink's cascade index.
type indexProgress struct {
	process           *Pacer
	destination, sink string
}

func (p indexProgress) show(at verify.Progress) {
	c := cmp.Or(p.process.Indexing(p.destination, p.sink), &admin.Comparison{Tables: []string{}, Started: time.Now()})
	setProgress(c, at)
	p.process.indexing.Store(p, *c)
}

func (p indexProgress) end() { p.process.indexing.Delete(p) }

// Indexing returns the progress of the cascade index that a sink is building, or nil.
func (p *Pacer) Indexing(destination, sink string) *admin.Comparison {
	c, found := p.indexing.Load(indexProgress{p, destination, sink})
	if !found {
		return nil
	}
	return new(c.(admin.Comparison))
}
