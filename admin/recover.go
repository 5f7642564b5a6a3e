package admin

import (
	"net/http"
	"time"

	"github.com/binlogmq/binlogmq/internal/lib/errcode"
)

// RecoverRequest selects stops, and optionally a choice to apply to them.
type RecoverRequest struct {
	Sink   string `json:"sink,omitempty"`   // only the stops that affect this sink
	Choice string `json:"choice,omitempty"` // "" changes nothing
	// Stops has the IDs of the stops that the operator has reviewed. If set, only
	// those are changed, and the request fails with [ErrConflict] if one is gone.
	Stops []string `json:"stops,omitempty"`

	// These select drift records, for the choices acknowledge, delete and adopt. With the choice
	// differ, verify reports that it has found differences in the selected tables.
	Tables []string  `json:"tables,omitempty"` // patterns; none means all
	Exact  bool      `json:"exact,omitempty"`  // a pattern selects only the record that is written like it, and never that of an outbox
	UpTo   time.Time `json:"up_to,omitzero"`   // acknowledge only the events up to this Drift.Last; adopt only the keys of this TableState.Counted
	Equal  bool      `json:"equal,omitempty"`  // with acknowledge: a comparison has found the tables equal

	// Unreachable, with differ, is why verify cannot see the keys of the tables' removed rows.
	Unreachable string `json:"unreachable,omitempty"`

	// Shown, if it is not nil, limits the choice delete to what the operator has reviewed.
	Shown []ShownTable `json:"shown,omitzero"`
}

// ShownTable is a table whose deletes an operator has reviewed.
type ShownTable struct {
	Sink    string `json:"sink"`
	Table   string `json:"table"`             // as in Drift
	Deletes int64  `json:"deletes,omitempty"` // Drift.DeletesWaiting; 0 for a dropped table whose keys were not counted yet
}

// RecoverResult lists the selected stops, as they were before the choice.
type RecoverResult struct {
	Stops []Stop      `json:"stops"`
	Drift []SinkDrift `json:"drift,omitempty"`

	// Tables has the selected tables that may differ from their topics, or have other producers' keys.
	Tables []SinkTableState `json:"table_states,omitempty"`
}

// SinkDrift is a drift record with its sink.
type SinkDrift struct {
	Destination string `json:"destination"`
	Sink        string `json:"sink"`
	Drift
}

// Stop is a failure of a destination or of one subscription.
type Stop struct {
	ID          string    `json:"id"` // changes with the cause and the position
	Destination string    `json:"destination"`
	Sink        string    `json:"sink,omitempty"` // a sink or client; "" for the whole destination
	Code        string    `json:"code"`
	Error       string    `json:"error"`
	Since       time.Time `json:"since,omitzero"`
	Transaction string    `json:"transaction,omitempty"` // the one that the choice skip would skip
	Choices     []Choice  `json:"choices"`               // safest first
	Applied     string    `json:"applied,omitempty"`     // the choice that this request applied

	Recommended Action `json:"recommended,omitzero"` // Error ends with it too
	Node        string `json:"node,omitempty"`       // where it has stopped, with admin.advertise
}

// Action is the recommended way to end a [Stop]. It follows the fix that the error names.
type Action struct {
	Summary string `json:"summary"`
	Command string `json:"command"`
	Choice  string `json:"choice,omitempty"` // its name; "" for an edit of the configuration
}

// Choice is one way to end a [Stop].
type Choice struct {
	Name    string   `json:"name"`
	Summary string   `json:"summary"`
	Safe    bool     `json:"safe"`              // it skips, repeats and deletes nothing, and fences no other process
	Effects []Effect `json:"effects,omitempty"` // none if Safe
	Command string   `json:"command"`           // applies the choice
}

// Effect says what a [Choice] costs one sink or client.
type Effect struct {
	Sink    string `json:"sink"`
	Skips   string `json:"skips,omitempty"`
	Repeats string `json:"repeats,omitempty"`
	Deletes string `json:"deletes,omitempty"`
}

func recoverHandlers(r *router, c Controller) {
	const path, methods = "/api/destinations/{destination}/recover", "GET, HEAD, POST"
	run := func(q *http.Request, request RecoverRequest) (any, error) {
		result, err := c.Recover(q.Context(), q.PathValue("destination"), request)
		if result.Stops == nil {
			result.Stops = []Stop{} // so that JSON clients need no check for null
		}
		if wantsBrief(q) {
			result = result.brief()
		}
		return result, err
	}
	allowMethods(r, path, methods)
	handlePost(r, path, run)
	r.HandleFunc("GET "+path, func(w http.ResponseWriter, q *http.Request) {
		query := q.URL.Query()
		if query.Has("choice") {
			refuse(w, errcode.Errorf("%w: GET only lists the choices", ErrOrder).WithFix("send the choice in the body of a POST"))
			return
		}
		liftDeadline(w)
		result, err := run(q, RecoverRequest{Sink: query.Get("sink")})
		if err != nil {
			refuse(w, err)
			return
		}
		answer(w, http.StatusOK, result)
	})
}
