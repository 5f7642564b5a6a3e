package engine

import "time"

// progress measures the time since any counter reached a new high. Work that is
// repeated after a failure therefore does not count.
type progress struct {
	highest map[string]int64
	at      time.Time
}

func newProgress() *progress { return &progress{highest: map[string]int64{}, at: time.Now()} }

func (p *progress) note(counter string, value int64) {
	if highest, known := p.highest[counter]; !known || value > highest {
		p.highest[counter] = value
		p.advance()
	}
}

func (p *progress) advance() { p.at = time.Now() }

func (p *progress) idle() time.Duration { return time.Since(p.at) }
