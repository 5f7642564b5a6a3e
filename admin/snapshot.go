package admin

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"mime"
	"net/http"
	"slices"

	"github.com/binlogmq/binlogmq/internal/lib/errcode"
)

// Snapshot is the state of a destination's snapshots.
type Snapshot struct {
	State    string          `json:"state"`               // of reading: none, reading, waiting or failing
	Since    string          `json:"since,omitempty"`     // when State last changed, RFC 3339 in UTC
	Error    string          `json:"error,omitempty"`     // why the snapshot is stalled, with the fix
	Warning  string          `json:"warning,omitempty"`   // tables that the latest snapshot omits, with the fix
	Table    string          `json:"table,omitempty"`     // the table being read
	Tables   int64           `json:"tables"`              // tables in the current snapshot
	Done     int64           `json:"tables_done"`         // tables completed
	Rows     int64           `json:"rows"`                // rows emitted by the current snapshot
	Chunks   int64           `json:"pending_chunks"`      // chunks retained until every cursor has passed them
	Bytes    int64           `json:"pending_bytes"`       // their size in the state store
	Waits    string          `json:"waits_for,omitempty"` // the slowest sink or client, if any has chunks left
	Queue    []SnapshotOrder `json:"queue"`               // the first one is being read
	Finished string          `json:"finished,omitempty"`  // ID of the last completed snapshot

	EstimatedRows int64            `json:"estimated_rows,omitempty"` // in all its tables, by the source's statistics
	RowsPerSecond int64            `json:"rows_per_second,omitempty"`
	SecondsLeft   int64            `json:"seconds_left,omitempty"`   // 0 if unknown
	TableProgress []SnapshotTable  `json:"table_progress,omitempty"` // tables being read, the next 100 and the last 100
	Ended         []SnapshotResult `json:"ended,omitempty"`          // recent requests, oldest first
}

// SnapshotTable is the progress of one table.
type SnapshotTable struct {
	Table         string `json:"table"`
	State         string `json:"state"` // pending, reading, failing or done
	Rows          int64  `json:"rows"`
	EstimatedRows int64  `json:"estimated_rows"`
	SecondsLeft   int64  `json:"seconds_left,omitempty"` // 0 if unknown
	Error         string `json:"error,omitempty"`
}

// SnapshotResult describes a request that has ended.
type SnapshotResult struct {
	ID           string   `json:"id"`
	Rows         int64    `json:"rows"`
	Tables       int64    `json:"tables"`
	Canceled     bool     `json:"canceled,omitempty"`
	Acknowledged bool     `json:"acknowledged"`       // by all its recipients
	Patterns     []string `json:"patterns,omitempty"` // the request's tables
	Repairs      string   `json:"-"`                  // for events: the table, if the request was a repair
}

// SnapshotRepair limits a request to given rows; see snapshot.Repair.
type SnapshotRepair struct {
	Schema  string   `json:"schema"`
	Table   string   `json:"table"`
	Layout  string   `json:"layout"`
	Keys    [][]byte `json:"keys,omitempty"`
	Deletes [][]byte `json:"deletes,omitempty"`
	Reason  string   `json:"reason,omitempty"`

	Former     string      `json:"former,omitempty"`     // the definition of a dropped table
	Tombstones []StoredKey `json:"tombstones,omitempty"` // instead of Keys and Deletes, for one sink
	Compared   [][2]int64  `json:"compared,omitempty"`   // for one sink: keys with later messages are not removed

	Computed map[string][]byte `json:"computed,omitempty"` // values of computed columns for Deletes
}

// StoredKey is a message key with its partition.
type StoredKey struct {
	Partition int32  `json:"partition"`
	Key       []byte `json:"key"`
}

// SnapshotOrder is a snapshot request.
type SnapshotOrder struct {
	Sinks  []string          `json:"sinks,omitempty"`  // recipients; empty means all sinks and clients
	Tables []string          `json:"tables,omitempty"` // patterns; none: as configured
	Where  map[string]string `json:"where,omitempty"`  // conditions by schema.table
	Repair *SnapshotRepair   `json:"repair,omitempty"` // instead of Tables and Where; never reported

	// The remaining fields are read-only.

	ID     string `json:"id,omitempty"`
	Reason string `json:"reason,omitempty"`
	At     string `json:"at,omitempty"` // RFC 3339 in UTC
}

// Snapshots executes snapshot requests. It is safe for concurrent use.
type Snapshots interface {
	// StartSnapshot saves a request and returns its ID.
	StartSnapshot(ctx context.Context, destination string, o SnapshotOrder) (id string, err error)
	// CancelSnapshot cancels one snapshot, or all if id is empty. It returns
	// ErrUnknown if there is none.
	CancelSnapshot(ctx context.Context, destination, id string) error
}

// Reasons to reject a request. Any other error is answered with 503.
var (
	ErrUnknown   = errors.New("not found")                   // no such destination or snapshot: 404
	ErrElsewhere = errors.New("not running in this process") // another process owns the destination: 409
	ErrTooMany   = errors.New("too many requests")           // the queue is full: 429
	ErrOrder     = errors.New("invalid request")             // 400

	errForbidden = errors.New("forbidden")                      // 403
	errMethod    = errors.New("method not allowed")             // 405
	errLong      = errors.New("request body exceeds the limit") // 413
)

// maxOrder bounds the body of a request, in bytes.
const maxOrder = 1 << 20

// CancelOrder is the body of a request to cancel.
type CancelOrder struct {
	ID string `json:"id,omitempty"` // none: all
}

// Answer is the body of an API response.
type Answer struct {
	ID    string `json:"id,omitempty"`
	Error string `json:"error,omitempty"`
}

func snapshotHandlers(mux *router, report func() Report, s Snapshots, log *slog.Logger) {
	mux.HandleFunc("/api/", func(w http.ResponseWriter, q *http.Request) {
		refuse(w, fmt.Errorf("path %q: %w", q.URL.Path, ErrUnknown))
	})
	allowMethods(mux, "/api/destinations/{destination}/snapshot", "GET, HEAD, POST")
	allowMethods(mux, "/api/destinations/{destination}/snapshot/cancel", "POST")
	mux.HandleFunc("GET /api/destinations/{destination}/snapshot", func(w http.ResponseWriter, q *http.Request) {
		r, name := report(), q.PathValue("destination")
		i := slices.IndexFunc(r.Destinations, func(d Destination) bool { return d.Name == name })
		switch {
		case i < 0:
			refuse(w, fmt.Errorf("pipeline %q: %w", name, ErrUnknown))
		case r.Destinations[i].Snapshot == nil:
			refuse(w, errcode.Errorf("pipeline %s: %w", name, ErrElsewhere).WithFixf("send the request to its owner (%s)", cmp.Or(r.Destinations[i].OwnerNode, "none yet")))
		default:
			answer(w, http.StatusOK, r.Destinations[i].Snapshot)
		}
	})
	mux.HandleFunc("POST /api/destinations/{destination}/snapshot", func(w http.ResponseWriter, q *http.Request) {
		var o SnapshotOrder
		err := body(w, q, &o)
		id := ""
		if err == nil {
			id, err = s.StartSnapshot(q.Context(), q.PathValue("destination"), o)
		}
		if err != nil {
			refuse(w, err)
			return
		}
		log.Info("snapshot requested", "destination", q.PathValue("destination"), "id", id, "by", q.RemoteAddr, "tables", o.Tables, "where", o.Where, "sinks", o.Sinks,
			"conditions_on", slices.Sorted(maps.Keys(o.Where)))
		answer(w, http.StatusAccepted, Answer{ID: id})
	})
	mux.HandleFunc("POST /api/destinations/{destination}/snapshot/cancel", func(w http.ResponseWriter, q *http.Request) {
		var o CancelOrder
		err := body(w, q, &o)
		if err == nil {
			err = s.CancelSnapshot(q.Context(), q.PathValue("destination"), o.ID)
		}
		if err != nil {
			refuse(w, err)
			return
		}
		log.Info("snapshot canceled", "destination", q.PathValue("destination"), "id", o.ID, "by", q.RemoteAddr)
		answer(w, http.StatusOK, Answer{ID: o.ID})
	})
}

// body reads a request's JSON.
func body(w http.ResponseWriter, q *http.Request, v any) error {
	if t, _, err := mime.ParseMediaType(q.Header.Get("Content-Type")); err != nil || t != "application/json" {
		return fmt.Errorf("%w: the content type must be application/json", ErrOrder)
	}
	text, err := io.ReadAll(http.MaxBytesReader(w, q.Body, maxOrder))
	if large, ok := errors.AsType[*http.MaxBytesError](err); ok {
		return fmt.Errorf("%w: %d bytes", errLong, large.Limit)
	}
	if err != nil {
		return fmt.Errorf("%w: %w", ErrOrder, err)
	}
	if !bytes.HasPrefix(bytes.TrimLeft(text, " \t\r\n"), []byte("{")) { // null would request everything
		return fmt.Errorf("%w: the body must be a JSON object, or {} for the configured defaults", ErrOrder)
	}
	d := json.NewDecoder(bytes.NewReader(text))
	d.DisallowUnknownFields()
	if err := d.Decode(v); err != nil {
		return fmt.Errorf("%w: %w", ErrOrder, err)
	}
	if _, err := d.Token(); !errors.Is(err, io.EOF) {
		return fmt.Errorf("%w: unexpected data after the JSON object", ErrOrder)
	}
	return nil
}

func refuse(w http.ResponseWriter, err error) {
	code := http.StatusServiceUnavailable
	switch {
	case errors.Is(err, ErrUnknown):
		code = http.StatusNotFound
	case errors.Is(err, ErrElsewhere), errors.Is(err, ErrConflict):
		code = http.StatusConflict
	case errors.Is(err, ErrTooMany):
		code = http.StatusTooManyRequests
	case errors.Is(err, ErrOrder):
		code = http.StatusBadRequest
	case errors.Is(err, errUnauthorized):
		code = http.StatusUnauthorized
		w.Header().Set("WWW-Authenticate", `Bearer realm="binlogmq"`)
	case errors.Is(err, errForbidden):
		code = http.StatusForbidden
	case errors.Is(err, errMethod):
		code = http.StatusMethodNotAllowed
	case errors.Is(err, errLong):
		code = http.StatusRequestEntityTooLarge
	}
	answer(w, code, Answer{Error: err.Error()})
}

func answer(w http.ResponseWriter, code int, v any) {
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(code)
	e := json.NewEncoder(w)
	e.SetIndent("", "  ")
	_ = e.Encode(v) // the client went away
}
