package admin

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"sync"
	"time"

	"github.com/binlogmq/binlogmq/internal/lib/cluster"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/internal/lib/retry"
)

const (
	// handoverTimeout is how long a request waits for a destination that is between two owners.
	handoverTimeout = 3 * time.Second
	handoverPoll    = 100 * time.Millisecond
)

// member is the [Controller] of an engine, which may be a node of a cluster.
type member interface {
	Peers() *cluster.Client // nil without admin.advertise
	Rollout() error
	NodesWithOtherSettings(ctx context.Context, changes []Change, asked []int64) []string
}

// Node is one node's part in the answer of a cluster.
type Node struct {
	Name    string `json:"name"`
	URL     string `json:"url,omitempty"` // a node without one is not checked
	Error   string `json:"error,omitempty"`
	Version string `json:"version,omitempty"` // in a status
	Warning string `json:"warning,omitempty"` // likewise
	Outcome string `json:"outcome,omitempty"` // of a reload
}

// NotChecked is a destination that an answer does not cover.
type NotChecked struct {
	Destination string `json:"destination"`
	Owner       string `json:"owner"`
}

// peers passes authorized requests on to the other nodes.
type peers struct {
	client *cluster.Client // nil if this node answers only for itself
	node   member          // nil if the Controller is not an engine
	report func() Report
}

func isForwarded(q *http.Request) bool { return q.Header.Get(cluster.RecipientHeader) != "" }

// covers reports whether a request is for the whole cluster.
func (p peers) covers(q *http.Request) bool { return p.client != nil && !isLocal(q) }

// isLocal reports whether a request concerns only this node.
func isLocal(q *http.Request) bool { return isForwarded(q) || q.URL.Query().Get("local") == "true" }

// checkRecipient keeps this node from answering in place of another, as behind a load balancer.
func (p peers) checkRecipient(q *http.Request) error {
	if !isForwarded(q) {
		return nil
	}
	if p.client != nil {
		view, _ := p.client.View()
		if self, joined := view.Self(); joined && q.Header.Get(cluster.RecipientHeader) == strconv.FormatInt(self.Session, 10) {
			return nil
		}
	}
	return errcode.ClusterNodeUnreachable.New("another process answers at the node's address").
		WithFix("unless it has just restarted, give each node its own admin.advertise")
}

// findOwner returns the other node that must answer a request about a destination.
func (p peers) findOwner(ctx context.Context, destination string) (cluster.Node, bool) {
	ctx, cancel := context.WithTimeout(ctx, handoverTimeout)
	defer cancel()
	for {
		view, _ := p.client.View() // a former owner refuses the request
		if owner, found := view.OtherOwner(destination); found {
			return owner.Node, owner.URL != ""
		}
		report := p.report()
		if d := report.destination(destination); d == nil || d.State != Standby || retry.Sleep(ctx, handoverPoll) != nil {
			return cluster.Node{}, false
		}
	}
}

// forward lets the destination's owner answer, and reports false if this node has to.
func (p peers) forward(w http.ResponseWriter, q *http.Request, destination string) bool {
	if destination == "" || !p.covers(q) {
		return false
	}
	owner, found := p.findOwner(q.Context(), destination)
	if !found {
		return false
	}
	body, err := io.ReadAll(io.LimitReader(q.Body, maxOrder+1)) // the owner refuses the extra byte
	if err != nil {
		refuse(w, fmt.Errorf("%w: %w", ErrOrder, err))
		return true
	}
	request := peerRequest(q)
	request.Body = body
	liftDeadline(w)
	response, err := p.client.Call(q.Context(), owner, request)
	if err != nil {
		refuse(w, fmt.Errorf("pipeline %s: %w", destination, err))
		return true
	}
	answer(w, response.Status, json.RawMessage(response.Body))
	return true
}

// peerRequest copies a request without its body.
func peerRequest(q *http.Request) cluster.Request {
	request := cluster.Request{
		Method:      q.Method,
		Target:      q.URL.RequestURI(),
		Token:       bearerToken(q),
		ContentType: q.Header.Get("Content-Type"),
		Changes:     isChange(q),
	}
	if q.Method == http.MethodHead {
		request.Method = http.MethodGet
	}
	return request
}

// reply is one node's answer.
type reply[T any] struct {
	node  cluster.Node
	value T
	err   error
}

// failed is false for a node without an address, which is only not checked.
func (r *reply[T]) failed() bool { return r.err != nil && !errors.Is(r.err, cluster.ErrNoAddress) }

func (r *reply[T]) describe() Node {
	node := Node{Name: r.node.Name, URL: r.node.URL}
	if r.failed() {
		node.Error = errcode.Text(r.err)
	}
	return node
}

// gather asks all nodes concurrently. The first reply is this node's, from local.
func gather[T any](ctx context.Context, p peers, view cluster.View, request cluster.Request, local func() (T, error)) []*reply[T] {
	own := new(reply[T])
	replies := []*reply[T]{own}
	var calls sync.WaitGroup
	for _, node := range view.Nodes {
		if node.Self {
			own.node = node
			continue
		}
		r := &reply[T]{node: node}
		replies = append(replies, r)
		calls.Go(func() { r.err = p.call(ctx, node, request, &r.value) })
	}
	own.value, own.err = local()
	calls.Wait()
	return replies
}

func (p peers) call(ctx context.Context, node cluster.Node, request cluster.Request, result any) error {
	response, err := p.client.Call(ctx, node, request)
	if err != nil {
		return err
	}
	if response.Status == http.StatusOK {
		return json.Unmarshal(response.Body, result)
	}
	refusal := Answer{Error: "HTTP " + strconv.Itoa(response.Status)}
	_ = json.Unmarshal(response.Body, &refusal) // the status remains
	return errors.New(refusal.Error)
}
