package admin

import (
	"context"
	"crypto/sha256"
	"crypto/subtle"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"strings"

	"github.com/binlogmq/binlogmq/internal/lib/errcode"
)

// Access says what clients may do.
type Access struct {
	// Token returns the bearer token. Without one, the listener serves only probes and metrics.
	Token func(context.Context) (string, error)
	// ReadOnly refuses every change.
	ReadOnly bool
	// Pprof serves runtime profiles under /debug/pprof/.
	Pprof bool
}

var errUnauthorized = errcode.AdminUnauthorized.New("the admin token is missing or wrong")

var errTokenRequired = errcode.AdminTokenRequired.Errorf("%w: this listener has no token, so it serves only probes and metrics", errForbidden).
	WithFix("set admin.token_file, and restart; with file state, this is enough: binlogmq reload")

// router applies the access rules. A route is protected unless it is added with
// handleOpen.
type router struct {
	mux      *http.ServeMux
	patterns []string // of all routes
	access   func() Access
	log      *slog.Logger
	peers    peers
}

func (r *router) handleOpen(pattern string, h http.HandlerFunc) {
	r.patterns = append(r.patterns, pattern)
	r.mux.Handle(pattern, h)
}

// HandleFunc adds a protected route. In a cluster, the owner answers if it names a destination.
func (r *router) HandleFunc(pattern string, h http.HandlerFunc) {
	r.handleOpen(pattern, func(w http.ResponseWriter, q *http.Request) {
		if err := r.authorize(q); err != nil {
			refuse(w, err)
			return
		}
		if err := r.peers.checkRecipient(q); err != nil {
			refuse(w, err)
			return
		}
		if !r.peers.forward(w, q, q.PathValue("destination")) {
			h(w, q)
		}
	})
}

// ServeHTTP logs every change request, including refused ones.
func (r *router) ServeHTTP(w http.ResponseWriter, q *http.Request) {
	w.Header().Set("Cache-Control", "no-store")
	w.Header().Set("X-Content-Type-Options", "nosniff")
	// In a frame, another page could trick the operator into pressing a button.
	w.Header().Set("Content-Security-Policy", "default-src 'self'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'")
	if !isChange(q) {
		r.mux.ServeHTTP(w, q)
		return
	}
	if fromOwner(q) {
		q.RemoteAddr = "socket" // its clients have no address
	}
	response := &statusRecorder{w, http.StatusOK}
	r.mux.ServeHTTP(response, q)
	level := slog.LevelInfo
	// The audit trail must not depend on log.level.
	for level < slog.LevelError && !r.log.Enabled(q.Context(), level) {
		level += slog.LevelWarn - slog.LevelInfo
	}
	r.log.Log(q.Context(), level, "admin change request", "method", fmt.Sprintf("%.16s", q.Method), "path", fmt.Sprintf("%.256s", q.URL.Path),
		"status", response.status, "by", q.RemoteAddr)
}

// fromOwner reports whether a request came through [Options.Socket].
func fromOwner(q *http.Request) bool {
	_, ok := q.Context().Value(http.LocalAddrContextKey).(*net.UnixAddr)
	return ok
}

func isChange(q *http.Request) bool { return q.Method != http.MethodGet && q.Method != http.MethodHead }

func (r *router) authorize(q *http.Request) error {
	access := r.access()
	if err := r.authenticate(access, q); err != nil {
		return err
	}
	if !isChange(q) || !access.ReadOnly {
		return nil
	}
	server := "the admin server"
	if isForwarded(q) {
		server += " of node " + r.peers.report().Node
	}
	return errcode.AdminReadOnly.Errorf("%w: %s is read-only", errForbidden, server)
}

// authenticate needs no defense against other sites' pages, because a browser never adds the token by itself.
func (r *router) authenticate(access Access, q *http.Request) error {
	if fromOwner(q) {
		return nil
	}
	if access.Token == nil {
		return errTokenRequired
	}
	given := bearerToken(q)
	if given == "" {
		return errUnauthorized
	}
	token, err := access.Token(q.Context())
	if err != nil {
		r.log.Error("cannot read the admin token", "error", err)
		return errcode.New("the server cannot read its token").WithFix("see its log")
	}
	// Comparing hashes also hides the token's length.
	want, got := sha256.Sum256([]byte(strings.TrimSpace(token))), sha256.Sum256([]byte(given))
	if subtle.ConstantTimeCompare(want[:], got[:]) != 1 {
		return errUnauthorized
	}
	return nil
}

func bearerToken(q *http.Request) string {
	scheme, token, _ := strings.Cut(q.Header.Get("Authorization"), " ")
	if !strings.EqualFold(scheme, "Bearer") {
		return ""
	}
	return strings.TrimSpace(token)
}

type statusRecorder struct {
	http.ResponseWriter
	status int
}

func (s *statusRecorder) WriteHeader(status int) {
	s.status = status
	s.ResponseWriter.WriteHeader(status)
}

// Unwrap lets http.ResponseController reach the connection.
func (s *statusRecorder) Unwrap() http.ResponseWriter { return s.ResponseWriter }
