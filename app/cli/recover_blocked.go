package cli

import (
	"context"
	"slices"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/control/recovery/executor"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
)

// blockage is an error that the process keeps retrying, such as that of a deleted topic.
type blockage struct {
	Destination string       `json:"destination"`
	Sink        string       `json:"sink,omitempty"` // "" for the whole destination
	Code        errcode.Code `json:"code,omitempty"`
	Error       string       `json:"error"`
	Recommended admin.Action `json:"recommended"`

	state string // as status and the dashboard name it
}

// findBlocked asks the process what cannot publish, apart from the stops.
func (r *recoverRun) findBlocked(ctx context.Context, stops []admin.Stop) {
	r.output.Blocked, r.unhealthy = nil, false
	if !r.output.Running {
		return
	}
	if report, err := r.operator.Status(ctx); err == nil { // otherwise it has just ended
		r.unhealthy = !report.Healthy()
		r.output.Blocked = r.blockages(report.Destinations, stops, r.operator.Config.Path())
	}
}

func (r *recoverRun) blockages(destinations []admin.Destination, stops []admin.Stop, configPath string) (all []blockage) {
	for _, d := range destinations {
		hasSink := slices.ContainsFunc(d.Sinks, func(s admin.Sink) bool { return s.Name == r.sink })
		if r.destination != "" && r.destination != d.Name || r.sink != "" && !hasSink {
			continue
		}
		if !d.Healthy() && !repeatsSinks(&d) {
			state, reason := unhealthyReason(&d)
			all = append(all, newBlockage(d.Name, "", state, reason, configPath))
		}
		for _, s := range d.Sinks {
			if (r.sink == "" || r.sink == s.Name) && !s.Healthy() {
				all = append(all, newBlockage(d.Name, s.Name, stateRetrying, s.Error, configPath))
			}
		}
	}
	return slices.DeleteFunc(all, func(b blockage) bool { return slices.ContainsFunc(stops, b.followsFrom) })
}

// unhealthyReason returns what status shows for an unhealthy destination.
func unhealthyReason(d *admin.Destination) (state, reason string) {
	switch {
	case d.Error != "":
		return stateRetrying, d.Error
	case d.Snapshot != nil && d.Snapshot.Error != "":
		return "snapshot failing", d.Snapshot.Error
	}
	return "binlog purged", "the pipeline is unhealthy; binlog: " + retentionText(d.Retention)
}

func newBlockage(destination, sink, state, text, configPath string) blockage {
	m := errcode.Parse(text)
	if m.Command == "" { // otherwise it has stopped since the stops were listed
		m = errcode.Parse(executor.WhileRetrying(configPath, m.Code).Apply(text))
	}
	return blockage{destination, sink, m.Code, m.Error(), admin.Action{Summary: m.Fix, Command: m.Command}, state}
}

func (b blockage) followsFrom(s admin.Stop) bool {
	return s.Destination == b.Destination && (s.Sink == "" || s.Sink == b.Sink || b.Sink == "" && s.Code == string(b.Code))
}

func (r *recoverRun) printBlocked() {
	for _, b := range r.output.Blocked {
		r.printf("")
		r.printUnder(subjectName(b.Destination, b.Sink)+": "+b.state, r.errorOf(b.Error, b.Destination, b.Sink))
	}
}
