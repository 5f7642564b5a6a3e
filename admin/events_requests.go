package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"
)

// request observes the report before and after an operator's request, so that a
// state shorter than the sample interval is not missed. The events that run
// returns are dated to its start, before their effects.
func (w *watcher) request(run func(before Report) []event) {
	before, start := w.observe(), time.Now()
	for _, e := range run(before) {
		e.Time, e.requested = start, true
		w.log.add(e)
	}
	w.observe()
}

// recordedController adds the requests to a Controller to the events.
type recordedController struct {
	Controller
	watcher *watcher
}

func (c recordedController) Pause(ctx context.Context, destination, sink string) (err error) {
	c.watcher.request(func(Report) []event {
		err = c.Controller.Pause(ctx, destination, sink)
		return nil
	})
	return err
}

func (c recordedController) Resume(ctx context.Context, destination, sink string) (err error) {
	c.watcher.request(func(before Report) []event {
		if err = c.Controller.Resume(ctx, destination, sink); err != nil || !hasFailed(&before, destination, sink) {
			return nil
		}
		return []event{{Kind: "retried", Level: levelInfo, Destination: destination, Sink: sink, Message: "Retry requested"}}
	})
	return err
}

// hasFailed reports whether a destination or its sink has failed; any sink for "".
func hasFailed(r *Report, destination, sink string) bool {
	return slices.ContainsFunc(r.Destinations, func(d Destination) bool {
		return d.Name == destination && (d.failed() || slices.ContainsFunc(d.Sinks, func(s Sink) bool {
			return (sink == "" || s.Name == sink) && s.failed()
		}))
	})
}

func (c recordedController) Rewind(ctx context.Context, destination, sink string, request RewindRequest) (result RewindResult, err error) {
	c.watcher.request(func(Report) []event {
		if result, err = c.Controller.Rewind(ctx, destination, sink, request); err != nil || request.DryRun {
			return nil
		}
		kind, format := "rewind_requested", "Rewind requested: repeats %s to %s"
		if request.Cancel {
			kind, format = "rewind_canceled", "Rewind canceled: omits %s to %s"
		}
		return []event{{Kind: kind, Level: levelWarning, Destination: destination, Sink: sink, Message: fmt.Sprintf(format, result.From, result.Until)}}
	})
	return result, err
}

func (c recordedController) Reload(ctx context.Context, request ReloadRequest) (result ReloadResult, err error) {
	c.watcher.request(func(Report) []event {
		switch result, err = c.Controller.Reload(ctx, request); {
		case err != nil: // the reloads of the dashboard and of a cluster fail in their dry run
			return []event{{Kind: "reload_refused", Level: levelWarning, Message: "Reload refused", Error: err.Error()}}
		case request.DryRun:
			return nil
		}
		return []event{reloadEvent(&result)}
	})
	return result, err
}

// reloadEvent names the changed keys. It omits their values, which can contain
// column values.
func reloadEvent(result *ReloadResult) event {
	e := event{Kind: "reload_applied", Level: levelInfo, Message: "Reload applied: no setting changed", Error: strings.Join(result.Errors, "\n")}
	var keys []string
	for _, change := range result.Changes {
		keys = append(keys, change.Key)
	}
	if len(keys) > 0 {
		e.Message = "Reload applied: changed " + strings.Join(keys, ", ")
	}
	if e.Error != "" {
		e.Level = levelError
	}
	return e
}

func (c recordedController) Recover(ctx context.Context, destination string, request RecoverRequest) (result RecoverResult, err error) {
	if request.Choice == "" {
		return c.Controller.Recover(ctx, destination, request)
	}
	c.watcher.request(func(Report) (events []event) {
		result, err = c.Controller.Recover(ctx, destination, request)
		for i := range result.Stops {
			if stop := &result.Stops[i]; stop.Applied != "" {
				events = append(events, choiceEvent(destination, stop))
			}
		}
		approved := request.Choice == "delete" && len(result.Drift) > 0
		adopted := request.Choice == "adopt" && len(result.Tables) > 0
		if err == nil && (approved || adopted) {
			events = append(events, event{
				Kind: "choice_applied", Level: levelWarning, Destination: destination, Sink: request.Sink,
				Message: fmt.Sprintf("Applied choice %q to %.256s", request.Choice, cmp.Or(strings.Join(request.Tables, ", "), "all waiting tables")),
			})
		}
		if err != nil && !errors.Is(err, ErrUnknown) {
			events = append(events, event{
				Kind: "choice_refused", Level: levelWarning, Destination: destination, Sink: fmt.Sprintf("%.256s", request.Sink),
				Message: fmt.Sprintf("Choice %.64q was not applied", request.Choice), Error: err.Error(),
			})
		}
		return events
	})
	return result, err
}

// choiceEvent says which choice was applied to stop, and what that cost.
func choiceEvent(destination string, stop *Stop) event {
	e := event{Kind: "choice_applied", Level: levelInfo, Destination: destination, Sink: stop.Sink, Message: fmt.Sprintf("Applied choice %q", stop.Applied)}
	if stop.Code != "" {
		e.Message += " to " + stop.Code
	}
	i := slices.IndexFunc(stop.Choices, func(c Choice) bool { return c.Name == stop.Applied })
	if i < 0 || stop.Choices[i].Safe {
		return e
	}
	e.Level = levelWarning
	for _, effect := range stop.Choices[i].Effects {
		for _, cost := range []struct{ verb, what string }{{"skips", effect.Skips}, {"repeats", effect.Repeats}, {"deletes", effect.Deletes}} {
			if cost.what != "" {
				e.Message += fmt.Sprintf("; %s %s %s", effect.Sink, cost.verb, cost.what)
			}
		}
	}
	return e
}

// recordedSnapshots makes the events include a snapshot that is queued only briefly.
type recordedSnapshots struct {
	Snapshots
	watcher *watcher
}

func (s recordedSnapshots) StartSnapshot(ctx context.Context, destination string, o SnapshotOrder) (string, error) {
	defer s.watcher.observe()
	return s.Snapshots.StartSnapshot(ctx, destination, o)
}
