package admin

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"time"
)

// Controller changes a running process. It is safe for concurrent use.
type Controller interface {
	// Pause stops a sink, or all sinks for "", and returns once they have drained.
	Pause(ctx context.Context, destination, sink string) error
	// Resume ends a pause, and retries what has failed.
	Resume(ctx context.Context, destination, sink string) error
	// Rewind makes one sink publish earlier changes again.
	Rewind(ctx context.Context, destination, sink string, request RewindRequest) (RewindResult, error)
	// Reload applies the configuration file. After an error, nothing has changed.
	Reload(ctx context.Context, request ReloadRequest) (ReloadResult, error)
	// Recover lists the stops of a destination, and applies request.Choice unless
	// that is empty.
	Recover(ctx context.Context, destination string, request RecoverRequest) (RecoverResult, error)
	// RefreshRetention updates [Destination.Retention], unless it is recent.
	RefreshRetention(ctx context.Context)
}

// ErrConflict rejects a request that the current state does not allow, with 409.
var ErrConflict = errors.New("not possible now")

// RewindRequest starts or cancels a rewind.
type RewindRequest struct {
	At     string `json:"at,omitempty"` // a value of the start key
	Cancel bool   `json:"cancel,omitempty"`
	DryRun bool   `json:"dry_run,omitempty"`
	// Move also accepts a later position, and a sink whose cursor is lost or corrupt.
	Move bool `json:"move,omitempty"`
}

// RewindResult is the binlog range that a rewind repeats, or that a canceled one
// omits.
type RewindResult struct {
	From  string `json:"from"`
	Until string `json:"until"`
	// Moved describes the effect if the cursor itself moves, from Until to From.
	Moved string `json:"moved,omitempty"`
	// Note gives the time of From, and says if the binlog does not reach back to a requested time.
	Note string `json:"note,omitempty"`
	// Warning names the outboxes whose events the request may skip or repeat.
	Warning string `json:"warning,omitempty"`
}

// ReloadRequest holds the options of a reload.
type ReloadRequest struct {
	DryRun bool `json:"dry_run,omitempty"`
	Force  bool `json:"force,omitempty"` // skip the check of sources and brokers, and accept older settings
	Prune  bool `json:"prune,omitempty"` // delete the cursors of removed sinks

	// Digest, from the result of the last dry run, applies what that has checked instead of the file.
	Digest string `json:"digest,omitempty"`
}

// ReloadResult describes a valid reload.
type ReloadResult struct {
	Config   string   `json:"config"`  // the file that the process read
	Applied  bool     `json:"applied"` // false for a dry run
	Changes  []Change `json:"changes,omitempty"`
	Actions  []string `json:"actions,omitempty"` // such as "restart sink shop/orders"
	Warnings []string `json:"warnings,omitempty"`
	Errors   []string `json:"errors,omitempty"` // of destinations that did not start afterwards, and of nodes

	// Repeated has those of Warnings whose cause an earlier reload or another warning has reported.
	Repeated []string `json:"repeated_warnings,omitempty"`

	NotChecked []NotChecked `json:"not_checked,omitempty"`

	Nodes  []Node `json:"nodes,omitempty"`  // only with admin.advertise
	Digest string `json:"digest,omitempty"` // of the destinations' settings
}

// Change is one key that was edited in the file. Secrets appear as "***".
type Change struct {
	Key string `json:"key"`
	Old string `json:"old,omitempty"`
	New string `json:"new,omitempty"`
}

// retentionTimeout limits how long an unreachable source delays the status.
const retentionTimeout = 3 * time.Second

func statusHandlers(r *router, c Controller, m *monitor, events *watcher) {
	r.HandleFunc("GET /api/status", func(w http.ResponseWriter, q *http.Request) {
		local := func() Report {
			ctx, cancel := context.WithTimeout(q.Context(), retentionTimeout)
			defer cancel()
			c.RefreshRetention(ctx)
			report := m.status()
			report.ReadOnly = r.access().ReadOnly
			if wantsBrief(q) {
				abridge(&report)
			}
			return report
		}
		if !r.peers.forward(w, q, q.URL.Query().Get("owner_of")) {
			answer(w, http.StatusOK, r.peers.status(q, local))
		}
	})
	r.HandleFunc("GET /api/history", func(w http.ResponseWriter, q *http.Request) {
		answer(w, http.StatusOK, r.peers.history(q, m.history))
	})
	r.HandleFunc("GET /api/events", func(w http.ResponseWriter, q *http.Request) {
		local := func() []event {
			if wantsBrief(q) {
				return briefEvents(events.log.list())
			}
			events.observe()
			return events.log.list()
		}
		answer(w, http.StatusOK, r.peers.events(q, local))
	})
}

func controlHandlers(r *router, c Controller) {
	handleChange(r, "/api/reload", func(q *http.Request, request ReloadRequest) (any, error) { return r.peers.reload(q, c, request) })
	const destination, sink = "/api/destinations/{destination}", "/api/destinations/{destination}/sinks/{sink}"
	for _, target := range []string{destination, sink} {
		handleChange(r, target+"/pause", func(q *http.Request, _ struct{}) (any, error) {
			return Answer{}, c.Pause(q.Context(), q.PathValue("destination"), q.PathValue("sink"))
		})
		handleChange(r, target+"/resume", func(q *http.Request, _ struct{}) (any, error) {
			return Answer{}, c.Resume(q.Context(), q.PathValue("destination"), q.PathValue("sink"))
		})
	}
	handleChange(r, sink+"/rewind", func(q *http.Request, request RewindRequest) (any, error) {
		return c.Rewind(q.Context(), q.PathValue("destination"), q.PathValue("sink"), request)
	})
}

// handleChange is handlePost for a path that has no other method.
func handleChange[T any](r *router, path string, change func(*http.Request, T) (any, error)) {
	allowMethods(r, path, http.MethodPost)
	handlePost(r, path, change)
}

// allowMethods answers 405 to the methods for which path has no route.
func allowMethods(r *router, path, methods string) {
	r.HandleFunc(path, func(w http.ResponseWriter, q *http.Request) {
		w.Header().Set("Allow", methods)
		refuse(w, fmt.Errorf("%w: %s: use %s", errMethod, q.Method, methods))
	})
}

// handlePost adds a POST route whose JSON body is a T.
func handlePost[T any](r *router, path string, change func(*http.Request, T) (any, error)) {
	r.HandleFunc("POST "+path, func(w http.ResponseWriter, q *http.Request) {
		var request T
		var result any
		var err error
		// A bare "curl -X POST" is allowed.
		if q.ContentLength != 0 || q.Header.Get("Content-Type") != "" && q.Header.Get("Content-Type") != "application/json" {
			err = body(w, q, &request)
		}
		if err == nil {
			liftDeadline(w)
			result, err = change(q, request)
		}
		if err != nil {
			refuse(w, err)
			return
		}
		answer(w, http.StatusOK, result)
	})
}
