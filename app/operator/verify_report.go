package operator

import (
	"context"
	"errors"
	"net/url"
	"slices"
	"time"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/control/mirror/drift"
	"github.com/binlogmq/binlogmq/control/mirror/verify"
	"github.com/binlogmq/binlogmq/control/state"
	"github.com/binlogmq/binlogmq/event"
)

// maxReportedTables keeps a request within the size limit of the admin API.
const maxReportedTables = 1000

// liveSink is what the running process said before a comparison began.
type liveSink struct {
	err     error           // why it did not answer
	doubted map[string]bool // the tables that a clean comparison would change
	started time.Time       // of the process
	upTo    time.Time       // no later event or observation has an earlier stamp

	lag      time.Duration        // of the sink
	cascades map[string]time.Time // Drift.Since of those whose repair is queued, by table
}

func (o *Operator) liveSink(ctx context.Context, d *config.Destination, s *config.Sink) liveSink {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	var report admin.Report
	live := liveSink{err: o.callAPI(ctx, "/api/status?owner_of="+url.QueryEscape(d.Name), nil, &report), doubted: map[string]bool{}, cascades: map[string]time.Time{}}
	live.started = report.Started
	stamps := []time.Time{report.Time}
	for _, destination := range report.Destinations {
		for _, sink := range destination.Sinks {
			if destination.Name != d.Name || sink.Name != s.Name {
				continue
			}
			live.lag = time.Duration(sink.LagSeconds * float64(time.Second))
			for _, r := range sink.Notes().Drift {
				if r.Automatic && r.Cause == string(event.DriftCascade) {
					live.cascades[r.Table] = r.Since
				}
				live.doubted[r.Table], stamps = true, append(stamps, r.Last)
			}
			for _, t := range sink.Notes().Tables {
				if t.State != admin.TableEqual && !t.Since.IsZero() { // its proof is void
					live.doubted[t.Table], stamps = true, append(stamps, t.Since)
				}
			}
		}
	}
	live.upTo = slices.MaxFunc(stamps, time.Time.Compare)
	return live
}

// tableVerdicts are the tables about which a run of verify has learned something.
type tableVerdicts struct {
	clean, differing []drift.SinkTable
	unreachable      map[string][]drift.SinkTable // by verify.Result.Unreachable; they may be clean too
}

// verdicts trusts differences even if the run is not complete. all says that it had every table.
func verdicts(s *config.Sink, results []*verify.Result, complete, all bool) (v tableVerdicts) {
	v.unreachable = map[string][]drift.SinkTable{}
	for _, r := range results {
		table := drift.TableOf(s.Name, r.Name.Name)
		if r.Unreachable != "" {
			v.unreachable[r.Unreachable] = append(v.unreachable[r.Unreachable], table)
		}
		clean := r.Converged() || s.AutoRepair == nil && r.Settled()
		switch all = all && (clean || r.Refused()); {
		case clean && complete:
			v.clean = append(v.clean, table)
		case !clean && r.Err == nil && r.Differences() > 0 && s.AutoRepair != nil:
			v.differing = append(v.differing, table)
		}
	}
	if all && len(v.clean) > 0 {
		v.clean = append(v.clean, drift.SinkTable{Sink: s.Name})
	}
	return v
}

// reportResults ends the state equal of the tables that differ, and clears the doubts from before
// the comparison about the clean ones. Only the running process may change the state.
func (o *Operator) reportResults(ctx context.Context, d *config.Destination, s *config.Sink, live liveSink, v tableVerdicts, saved *state.DriftLog) {
	v.clean = slices.DeleteFunc(v.clean, func(t drift.SinkTable) bool {
		if live.err != nil {
			known := saved.Of(t, "")
			return len(known.Records) == 0 && known.Void == drift.Void{}
		}
		return !live.doubted[t.Name()]
	})
	if len(v.clean)+len(v.differing)+len(v.unreachable) == 0 {
		return
	}
	err := live.err
	send := func(tables []drift.SinkTable, request admin.RecoverRequest) {
		for part := range slices.Chunk(tables, maxReportedTables) {
			request.Sink, request.Exact, request.Tables = s.Name, true, nil
			for _, t := range part {
				request.Tables = append(request.Tables, t.Pattern())
			}
			if err == nil {
				err = o.callAPI(ctx, sinkPath(d, "")+"/recover?brief=true", request, new(admin.RecoverResult))
			}
		}
	}
	send(v.differing, admin.RecoverRequest{Choice: drift.Differ, UpTo: live.upTo})
	for reason, tables := range v.unreachable { // before the clean tables lose their records
		send(tables, admin.RecoverRequest{Choice: drift.Differ, Unreachable: reason})
	}
	// The stamps of two processes are not comparable if the clock was set back between them.
	if err == nil && len(v.clean) > 0 && !o.liveSink(ctx, d, s).started.Equal(live.started) {
		err = errors.New("it has restarted during the comparison")
	}
	send(v.clean, admin.RecoverRequest{Choice: drift.Acknowledge, UpTo: live.upTo, Equal: s.AutoRepair != nil})
	if err != nil {
		o.Log.Warn("the table states and drift records are unchanged, because no running process took the result", "sink", s.Name, "error", err,
			"hint", "run verify again while binlogmq runs, as its user or with its admin token")
	}
}
