package cluster

import (
	"bytes"
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"crypto/tls"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptrace"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/internal/lib/retry"
)

// RecipientHeader marks a request from another node. It has the session of the node that must answer.
const RecipientHeader = "Binlogmq-Recipient"

// MaxSilence is how long a node may take to answer its liveness probe.
const MaxSilence = 7 * time.Second

const (
	pingInterval = time.Second
	maxResponse  = 128 << 20
)

// OtherToken is in the error about a node that was not asked, because it has another token.
const OtherToken = "is not signed with this admin token"

// ErrNoAddress means that a node does not advertise an address.
var ErrNoAddress = errors.New("the node has no admin.advertise")

// sign includes the session, so that the record of a node that is gone cannot be used again.
func sign(token string, session int64, url string) string {
	mac := hmac.New(sha256.New, []byte(token))
	fmt.Fprintf(mac, "binlogmq address %d %s", session, url)
	return hex.EncodeToString(mac.Sum(nil))
}

// Client calls other nodes. It is safe for concurrent use.
type Client struct {
	View       func() (View, error) // with an error, the view may be outdated
	TLS        func(host string) (*tls.Config, error)
	MaxSilence time.Duration
}

// Request is a request to the admin API.
type Request struct {
	Method      string
	Target      string // the path and query
	Token       string
	ContentType string
	Body        []byte
	Changes     bool // it may change something
}

// Response is a node's answer in JSON.
type Response struct {
	Status int
	Body   []byte
}

// Call sends a request once. It waits for as long as the node shows that it is alive.
func (c *Client) Call(ctx context.Context, node Node, request Request) (Response, error) {
	if node.URL == "" {
		return Response{}, ErrNoAddress
	}
	if !hmac.Equal([]byte(node.Signature), []byte(sign(request.Token, node.Session, node.URL))) {
		return Response{}, errcode.ClusterNodeUnreachable.Errorf("the address of node %s %s", node.Name, OtherToken).WithFix("give all nodes the same token")
	}
	ctx, cancel := context.WithCancelCause(ctx)
	var pinger sync.WaitGroup
	defer pinger.Wait()
	defer cancel(nil)
	pinger.Go(func() { cancel(c.awaitSilence(ctx, node)) })

	var connected atomic.Bool
	trace := &httptrace.ClientTrace{GotConn: func(httptrace.GotConnInfo) { connected.Store(true) }}
	response, err := c.send(httptrace.WithClientTrace(ctx, trace), node, request)
	switch {
	case err == nil:
		return response, nil
	case request.Changes && connected.Load():
		return Response{}, errcode.ClusterResultUnknown.Errorf("node %s may or may not have applied the request: %v", node.Name, err)
	}
	return Response{}, errcode.ClusterNodeUnreachable.Errorf("node %s does not answer at %s: %v", node.Name, node.URL, err)
}

func (c *Client) awaitSilence(ctx context.Context, node Node) error {
	heard := time.Now()
	for retry.Sleep(ctx, pingInterval) == nil {
		limited, cancel := context.WithTimeout(ctx, c.MaxSilence)
		_, err := c.send(limited, node, Request{Method: http.MethodGet, Target: "/livez"})
		cancel()
		if err == nil {
			heard = time.Now()
		} else if time.Since(heard) > c.MaxSilence {
			return fmt.Errorf("silent for %v", c.MaxSilence)
		}
	}
	return nil
}

func (c *Client) send(ctx context.Context, node Node, request Request) (Response, error) {
	q, err := http.NewRequestWithContext(ctx, request.Method, node.URL+request.Target, bytes.NewReader(request.Body))
	if err != nil {
		return Response{}, err
	}
	q.Header.Set(RecipientHeader, strconv.FormatInt(node.Session, 10))
	q.Header.Set("Content-Type", request.ContentType)
	if request.Token != "" {
		q.Header.Set("Authorization", "Bearer "+request.Token)
	}
	tlsConfig, err := c.TLS(q.URL.Hostname())
	if err != nil {
		return Response{}, err
	}
	// A bare transport uses no proxy and follows no redirect. On a new connection, it never resends.
	transport := &http.Transport{DisableKeepAlives: true, TLSClientConfig: tlsConfig}
	defer transport.CloseIdleConnections() // also ends a dial or handshake that hangs
	response, err := transport.RoundTrip(q)
	if err != nil {
		return Response{}, err
	}
	defer response.Body.Close()
	body, err := io.ReadAll(io.LimitReader(response.Body, maxResponse))
	if err != nil {
		return Response{}, err
	}
	if isRedirect := response.StatusCode/100 == 3; isRedirect || !json.Valid(body) {
		return Response{}, fmt.Errorf("the response is not from binlogmq (HTTP %d)", response.StatusCode)
	}
	return Response{Status: response.StatusCode, Body: body}, nil
}
