package pulsar

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
)

// redirectTo redirects to a test server under another host name.
func redirectTo(url string, status int) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		http.Redirect(w, r, strings.Replace(url, "127.0.0.1", "localhost", 1)+r.URL.RequestURI(), status)
	}
}

func TestAdminTokenOnRedirect(t *testing.T) {
	for name, c := range map[string]struct {
		server    func(http.Handler) *httptest.Server
		status    int
		forwarded bool
	}{
		"broker redirect": {httptest.NewServer, http.StatusTemporaryRedirect, true},
		"other redirect":  {httptest.NewServer, http.StatusFound, false},
		"HTTPS to HTTP":   {httptest.NewTLSServer, http.StatusTemporaryRedirect, false},
	} {
		t.Run(name, func(t *testing.T) {
			var forwarded atomic.Bool
			owner := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
				forwarded.Store(r.Header.Get("Authorization") == "Bearer token")
			}))
			defer owner.Close()
			first := c.server(redirectTo(owner.URL, c.status))
			defer first.Close()
			a := newAdmin(&Options{AdminURL: first.URL, Token: "token"})
			a.http.Transport = first.Client().Transport
			_, err := a.policies(limit(t), defaultNamespace)
			if forwarded.Load() != c.forwarded || (err != nil) != (first.TLS != nil) {
				t.Errorf("forwarded: %t, error: %v", forwarded.Load(), err)
			}
		})
	}
}
