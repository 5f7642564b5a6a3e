package cluster

import (
	"crypto/tls"
	"fmt"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"
	"time"

	"github.com/binlogmq/binlogmq/internal/lib/auth/credential"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
)

const token = "s3cret"

func nodeAt(url, token string) Node {
	roster := NewRoster(func() {})
	roster.Advertise(url, token)
	return Node{Session: 7, Name: "other", Notes: ParseNotes([]byte(roster.Encode(7)))}
}

func pause(t *testing.T, node Node, maxSilence time.Duration) error {
	client := Client{MaxSilence: maxSilence, TLS: func(host string) (*tls.Config, error) { return credential.AdminTLS(host, "", "") }}
	_, err := client.Call(t.Context(), node, Request{Method: http.MethodPost, Target: "/pause", Token: token, Changes: true})
	return err
}

func TestTokenGoesOnlyToVerifiedNodes(t *testing.T) {
	unexpected := http.HandlerFunc(func(http.ResponseWriter, *http.Request) { t.Error("a request was sent") })
	plain := httptest.NewServer(unexpected)
	defer plain.Close()
	secure := httptest.NewTLSServer(unexpected)
	defer secure.Close()
	edited := nodeAt(secure.URL, token)
	edited.URL = plain.URL
	copied := nodeAt(plain.URL, token)
	copied.Session++
	for name, node := range map[string]Node{
		"another token":       nodeAt(plain.URL, "other"),
		"edited address":      edited,
		"another session":     copied,
		"unknown certificate": nodeAt(secure.URL, token),
	} {
		if err := pause(t, node, time.Minute); errcode.Of(err) != errcode.ClusterNodeUnreachable {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestChangeWithoutAnswerIsSentOnce(t *testing.T) {
	for name, respond := range map[string]http.HandlerFunc{
		"crash":  func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) },
		"freeze": func(_ http.ResponseWriter, q *http.Request) { <-q.Context().Done() },
		"redirect": func(w http.ResponseWriter, q *http.Request) {
			http.Redirect(w, q, "/pause", http.StatusTemporaryRedirect)
		},
	} {
		var changes atomic.Int32
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
			if q.Method == http.MethodPost {
				changes.Add(1)
			}
			respond(w, q)
		}))
		err := pause(t, nodeAt(server.URL, token), 2*time.Second)
		server.Close()
		if errcode.Of(err) != errcode.ClusterResultUnknown || changes.Load() != 1 {
			t.Errorf("%s: %d requests, %v", name, changes.Load(), err)
		}
	}
}

func TestSlowNodeIsNotSilent(t *testing.T) {
	t.Parallel()
	const pingsPerSilence = 3
	pings := make(chan struct{}, 100)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
		defer fmt.Fprint(w, "{}")
		if q.URL.Path == "/livez" {
			pings <- struct{}{}
			return
		}
		for range pingsPerSilence + 2 {
			select {
			case <-pings:
			case <-q.Context().Done():
			}
		}
	}))
	defer server.Close()
	if err := pause(t, nodeAt(server.URL, token), pingsPerSilence*pingInterval); err != nil {
		t.Error(err)
	}
}

func TestOwners(t *testing.T) {
	const command = 9
	view := NewView(1, []Node{
		{Session: 1, Name: "a", Stopped: map[string]int64{"stopped twice": 4, "recovered": 4, "edited": 4}},
		{Session: 2, Name: "b", Stopped: map[string]int64{"stopped twice": 5}},
	}, map[string]Lease{"recovered": {2, 5}, "edited": {command, 5}, "free": {command, 1}})
	for destination, want := range map[string]string{"stopped twice": "b", "recovered": "b", "edited": "a", "free": ""} {
		if got := view.Owners[destination].Name; got != want {
			t.Errorf("%s: the owner is %q, want %q", destination, got, want)
		}
	}
}
