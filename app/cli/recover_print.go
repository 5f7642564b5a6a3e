package cli

import (
	"slices"
	"strings"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/control/recovery"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
)

// printStops lists stops. chosen is the choice that is about to be applied, or "".
func (r *recoverRun) printStops(stops []admin.Stop, chosen string) {
	if len(stops) == 0 {
		r.printNoStops()
	}
	for i, s := range stops {
		if i > 0 {
			r.printf("")
		}
		s.Error = r.errorOf(s.Error, s.Destination, s.Sink)
		r.showStop(s, chosen)
	}
	r.printBlocked()
}

func subjectName(destination, sink string) string {
	return strings.TrimSuffix(destination+"/"+sink, "/")
}

// showStop puts the recommended action first. Once the user has chosen, it shows only that choice.
func (r *recoverRun) showStop(s admin.Stop, chosen string) {
	state := stateStopped
	if r.output.Running && errcode.Code(s.Code).IsBrokerOutage() {
		state = stateRetrying
	}
	heading := subjectName(s.Destination, s.Sink) + ": " + state
	if s.Node != "" {
		heading += " on " + withoutControls(s.Node)
	}
	index := func(name string) int {
		return slices.IndexFunc(s.Choices, func(c admin.Choice) bool { return c.Name == name })
	}
	if i := index(chosen); i >= 0 && (r.at == "" || r.at == s.Transaction) {
		r.printUnder(heading, errcode.Parse(s.Error).Summary())
		r.describeChoice(s.Choices[i])
		return
	}
	r.printUnder(heading, s.Error)
	others := slices.Clone(s.Choices)
	if i := index(s.Recommended.Choice); i >= 0 {
		if c := s.Choices[i]; c.Name == recovery.Snapshot { // its summary says what becomes of the skipped deletes
			r.describeChoice(c)
		} else {
			r.printEffects(c)
		}
		others = slices.Delete(others, i, i+1)
	}
	if len(others) > 0 {
		r.printf("\n  Other choices:")
	}
	for _, c := range others {
		r.describeChoice(c)
		r.printf("    $ %s", withoutControls(c.Command))
	}
}

func (r *recoverRun) describeChoice(c admin.Choice) {
	r.printf("")
	r.printProse("  ", c.Name+": "+c.Summary)
	r.printEffects(c)
}

func (r *recoverRun) printEffects(c admin.Choice) {
	for _, e := range c.Effects {
		for _, effect := range [][2]string{{"SKIPS", e.Skips}, {"REPEATS", e.Repeats}, {"DELETES", e.Deletes}} {
			if effect[1] != "" {
				r.printProse("    ", e.Sink+": "+effect[0]+" "+effect[1])
			}
		}
	}
	if c.Safe {
		r.printf("    skips and repeats nothing")
	}
}

func (r *recoverRun) printOutcome() {
	switch {
	case len(r.output.Remaining) > 0:
		r.printf("Applied, but this remains:\n")
		r.printStops(r.output.Remaining, "")
	case r.output.Unconfirmed:
		r.printf("Applied, but it is not known yet whether the stopped change has passed; see: %s", errcode.Command("status", r.operator.Config.Path()))
		r.printBlocked()
	case r.output.Running:
		r.printf("Applied. Nothing is stopped now.")
		r.printBlocked()
	default:
		r.printf("Applied. Start binlogmq to resume.")
	}
}
