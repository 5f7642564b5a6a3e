package admin

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/binlogmq/binlogmq/internal/lib/auth/credential"
	"github.com/binlogmq/binlogmq/internal/testenv/lockedbuf"
)

func serve(t *testing.T, o Options) *Server {
	t.Helper()
	o.Address, o.Snapshots = "127.0.0.1:0", new(clerk)
	if o.Report == nil {
		o.Report = func() Report {
			queue := []SnapshotOrder{{Where: map[string]string{"shop.users": "name = 'Ann'"}}}
			return Report{Destinations: []Destination{{Name: "shop", Connected: true, Snapshot: &Snapshot{Queue: queue}}}}
		}
	}
	s, err := Serve(o)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = s.Close(context.Background()) })
	return s
}

// call passes "METHOD /path [BODY]" with "Name: value" headers to the server's handler.
func call(s *Server, request string, headers ...string) *httptest.ResponseRecorder {
	method, path, _ := strings.Cut(request, " ")
	path, body, _ := strings.Cut(path, " ")
	q := httptest.NewRequest(method, "http://"+s.Addr()+path, strings.NewReader(cmp.Or(body, "{}")))
	q.Header.Set("Content-Type", "application/json")
	for _, header := range headers {
		name, value, _ := strings.Cut(header, ": ")
		if q.Header.Set(name, value); name == "Host" {
			q.Host = value
		}
	}
	w := httptest.NewRecorder()
	s.router.ServeHTTP(w, q)
	return w
}

func TestAccess(t *testing.T) {
	const change, snapshots, heap, bearer = "POST /api/change", "/api/destinations/shop/snapshot", "GET /debug/pprof/heap", "Authorization: Bearer s3cret"
	open, token := Access{Pprof: true}, Access{Token: credential.Static("s3cret"), Pprof: true}
	unreadable := Access{Token: func(context.Context) (string, error) { return "", errors.New("gone") }}
	for name, c := range map[string]struct {
		access   Access
		loopback bool
		request  string
		headers  []string
		want     int
	}{
		"loopback":                {open, true, change, nil, 200},
		"another site":            {open, true, change, []string{"Sec-Fetch-Site: cross-site"}, 403},
		"another local port":      {open, true, change, []string{"Sec-Fetch-Site: same-site"}, 403},
		"older browser":           {open, true, change, []string{"Origin: null"}, 403},
		"rebound name":            {open, true, change, []string{"Host: page.example", "Sec-Fetch-Site: same-origin"}, 403},
		"network":                 {open, false, change, nil, 403},
		"network, snapshot":       {open, false, "POST " + snapshots, nil, 202},
		"network, repair":         {open, false, "POST " + snapshots + ` {"repair": {}}`, nil, 403},
		"token missing":           {token, true, change, nil, 401},
		"token wrong":             {token, true, change, []string{bearer + "x"}, 401},
		"token and service name":  {token, false, change, []string{bearer, "Host: binlogmq.prod.svc"}, 200},
		"token unreadable":        {unreadable, true, change, []string{bearer}, 503},
		"token blank":             {Access{Token: credential.Static(" ")}, true, change, []string{"Authorization: Bearer "}, 401},
		"token, snapshot":         {token, true, "POST " + snapshots, nil, 401},
		"token, snapshot status":  {token, true, "GET " + snapshots, nil, 401},
		"token, probe":            {token, false, "GET /healthz", nil, 200},
		"token, metrics":          {token, false, "GET /metrics", nil, 200},
		"read-only":               {Access{ReadOnly: true, Token: token.Token}, true, change, []string{bearer}, 403},
		"read-only, snapshot":     {Access{ReadOnly: true}, true, "POST " + snapshots, nil, 403},
		"profile":                 {open, true, heap, nil, 200},
		"profile, off":            {Access{}, true, heap, nil, 404},
		"profile, network":        {open, false, heap, nil, 403},
		"profile, another site":   {open, true, heap, []string{"Sec-Fetch-Site: cross-site"}, 403},
		"profile, token missing":  {token, true, heap, nil, 401},
		"profile, CPU":            {token, false, "GET /debug/pprof/profile?seconds=1", []string{bearer}, 200},
		"profile, invalid length": {open, true, "GET /debug/pprof/trace?seconds=0", nil, 400},
	} {
		t.Run(name, func(t *testing.T) {
			var log lockedbuf.Buffer
			quiet := slog.New(slog.NewTextHandler(&log, &slog.HandlerOptions{Level: slog.LevelWarn}))
			s := serve(t, Options{Access: func() Access { return c.access }, Logger: quiet})
			s.router.loopback = c.loopback
			s.router.HandleFunc(change, func(http.ResponseWriter, *http.Request) {})
			if w := call(s, c.request, c.headers...); w.Code != c.want || strings.Contains(w.Body.String(), "'Ann'") {
				t.Errorf("got %d, want %d: %.300s", w.Code, c.want, w.Body)
			}
			if strings.Contains(log.String(), "admin change request") != strings.HasPrefix(c.request, "POST") || strings.Contains(log.String(), "s3cret") {
				t.Errorf("log: %s", log.String())
			}
		})
	}
}
