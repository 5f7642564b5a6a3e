package admin

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"log/slog"
	"net"
	"net/http"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"github.com/prometheus/client_golang/prometheus/promhttp"
	sdk "go.opentelemetry.io/otel/sdk/metric"

	"github.com/binlogmq/binlogmq/internal/lib/errcode"
)

const requestTimeout = 30 * time.Second

// Options configure a [Server]. Its functions must be safe for concurrent use.
type Options struct {
	Address    string        // "" serves only Socket
	Socket     net.Listener  // a Unix socket whose clients need no token, so it must be private; may be nil
	TLS        *tls.Config   // nil serves plain HTTP
	Access     func() Access // called for each request; nil means the zero Access
	Report     func() Report
	Snapshots  Snapshots
	Controller Controller   // nil omits live control and the dashboard
	Logger     *slog.Logger // nil logs nothing

	// Tables returns a new list of all tables. With an error, it returns those that
	// it knows. Nil lists none.
	Tables func(context.Context) ([]Table, error)
}

// Server is the HTTP server. Its handlers are safe for concurrent use.
type Server struct {
	http     *http.Server
	router   *router
	listener net.Listener
	provider *sdk.MeterProvider
	tasks    sync.WaitGroup
}

// Serve serves these routes in the background until Close:
//
//	/livez    200 while the process responds, whatever its dependencies do
//	/readyz   200 if [Report.Ready], else 503; the body is the report
//	/healthz  200 if [Report.Healthy], else 503; the body is the report
//	/rolloutz 200 once this node may replace another one, else 503
//	/metrics  Prometheus metrics
//	/api/     the routes in openapi.yaml, subject to [Access]
//	/         the dashboard
func Serve(o Options) (*Server, error) {
	log := cmp.Or(o.Logger, slog.New(slog.DiscardHandler))
	if o.Access == nil {
		o.Access = func() Access { return Access{} }
	}
	reg := prometheus.NewRegistry()
	reg.MustRegister(collectors.NewGoCollector(), collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}))
	provider, err := meters(reg, o.Report)
	if err != nil {
		return nil, err
	}
	l, err := listen(o)
	if err != nil {
		return nil, err
	}
	r := &router{mux: http.NewServeMux(), access: o.Access, log: log}
	ctx, cancel := context.WithCancel(context.Background())
	s := &Server{router: r, listener: l, provider: provider, http: &http.Server{
		Handler: r, ReadHeaderTimeout: 5 * time.Second, ReadTimeout: requestTimeout, WriteTimeout: requestTimeout,
		BaseContext: func(net.Listener) context.Context { return ctx }, ErrorLog: slog.NewLogLogger(log.Handler(), slog.LevelDebug),
	}}
	s.http.RegisterOnShutdown(cancel)
	r.handleOpen("GET /metrics", promhttp.HandlerFor(reg, promhttp.HandlerOpts{}).ServeHTTP)
	rollout := func() error { return nil }
	if node, ok := o.Controller.(member); ok {
		r.peers = peers{client: node.Peers(), node: node, report: o.Report}
		rollout = node.Rollout
	}
	probeHandlers(r, o.Report, rollout)
	pprofHandlers(r)
	if o.Controller != nil {
		w := &watcher{report: o.Report}
		m := &monitor{report: w.observe}
		o.Snapshots = recordedSnapshots{o.Snapshots, w}
		statusHandlers(r, o.Controller, m, w)
		controlHandlers(r, recordedController{o.Controller, w})
		recoverHandlers(r, recordedController{o.Controller, w})
		tableHandlers(ctx, r, &tableCache{list: o.Tables})
		fileHandlers(r)
		s.tasks.Go(func() { m.run(ctx) })
	}
	snapshotHandlers(r, o.Report, o.Snapshots, log)
	for _, l := range []net.Listener{l, o.Socket} {
		if l == nil {
			continue
		}
		s.tasks.Go(func() {
			if err := s.http.Serve(l); !errors.Is(err, http.ErrServerClosed) {
				log.Error("admin server failed", "error", err)
			}
		})
	}
	return s, nil
}

// listen returns nil without an address.
func listen(o Options) (net.Listener, error) {
	if o.Address == "" {
		return nil, nil
	}
	l, err := net.Listen("tcp", o.Address)
	if err != nil {
		return nil, errcode.EngineListen.Errorf("admin: %w", err).WithFix("set admin.listen to a free address")
	}
	if o.TLS != nil {
		l = tls.NewListener(l, o.TLS)
	}
	return l, nil
}

func probeHandlers(r *router, report func() Report, rollout func() error) {
	show := func(ok func(*Report) bool) http.HandlerFunc {
		return func(w http.ResponseWriter, q *http.Request) {
			now, code := report(), http.StatusOK
			if !ok(&now) {
				code = http.StatusServiceUnavailable
			}
			if r.authenticate(r.access(), q) != nil {
				hideValues(&now, hideRowKey)
			}
			answer(w, code, now)
		}
	}
	r.handleOpen("GET /livez", func(w http.ResponseWriter, _ *http.Request) {
		answer(w, http.StatusOK, map[string]string{"status": "ok"})
	})
	r.handleOpen("GET /rolloutz", func(w http.ResponseWriter, _ *http.Request) {
		if err := rollout(); err != nil {
			answer(w, http.StatusServiceUnavailable, map[string]string{"status": err.Error()})
			return
		}
		answer(w, http.StatusOK, map[string]string{"status": "ok"})
	})
	r.handleOpen("GET /healthz", show((*Report).Healthy))
	r.handleOpen("GET /readyz", show((*Report).Ready))
}

// extendDeadline gives a handler that has read its request more time to answer.
func extendDeadline(w http.ResponseWriter, by time.Duration) {
	c, deadline := http.NewResponseController(w), time.Now().Add(by+requestTimeout)
	_, _ = c.SetReadDeadline(deadline), c.SetWriteDeadline(deadline) // they fail only if the client is gone
}

// liftDeadline is extendDeadline for work that grows with the data, such as the checks of a reload.
func liftDeadline(w http.ResponseWriter) {
	c := http.NewResponseController(w)
	_ = c.SetReadDeadline(time.Time{}) // both fail only if the client is gone
	_ = c.SetWriteDeadline(time.Time{})
}

// Addr is the address bound for [Options.Address], which must be set.
func (s *Server) Addr() string { return s.listener.Addr().String() }

// Close ends the server. It cancels running requests, and waits for their
// responses until ctx ends.
func (s *Server) Close(ctx context.Context) error {
	err := s.http.Shutdown(ctx)
	if err != nil {
		err = errors.Join(err, s.http.Close())
	}
	s.tasks.Wait()
	return errors.Join(err, s.provider.Shutdown(ctx))
}
