package servers

import (
	"fmt"

	"github.com/binlogmq/binlogmq/internal/lib/errcode"
)

// prospect is what one listed server can do for a position that the current one lacks.
// Later values are better.
type prospect int

const (
	lacks      prospect = iota
	behind              // it may still get the position, but shows no sign of that
	catchingUp          // it is getting the transactions that it lacks
	silent              // it cannot be asked
	outdated            // it has the position, but not all that other sinks have published
	has
)

// answer is the prospect of one server.
type answer struct {
	choice
	prospect prospect
}

// decide returns the answer that settles a position which the current server lacks. The position
// is lost only if no listed server has it and waiting cannot help.
//
// Waiting for others cannot help once the current server has forked: it takes writes, although
// it lacks published history. A former primary that returned would never get those writes.
func decide(current answer, others []answer, forked bool) answer {
	best := current
	for _, other := range others {
		if other.prospect > best.prospect && (other.prospect == has || !forked) {
			best = other
		}
	}
	return best
}

// waiting returns the temporary error for an answer that leaves the question open.
func (a answer) waiting(problem string) error {
	const remove = "to give up the position, remove that server from source.address"
	switch a.prospect {
	case silent:
		return errcode.SourceUnreachable.Errorf("%s; waiting for %s, which may have the position", problem, a.address).WithFixf("make it reachable; %s", remove)
	case outdated:
		return errcode.SourceReplicationStopped.Errorf("%s; waiting for %s, which has the position but lacks later transactions that were published", problem, a.address).
			WithFixf("let it replicate them; %s", remove)
	}
	return fmt.Errorf("%s; waiting for replication on %s", problem, a.address)
}
