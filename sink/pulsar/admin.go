package pulsar

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"time"

	"github.com/binlogmq/binlogmq/internal/lib/auth/credential"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/sink/pulsar/wire"
)

// admin speaks the broker's REST API, version 2
// (https://pulsar.apache.org/admin-rest-api/). Its methods may be called from
// any goroutine.
type admin struct {
	hosts  adminHosts
	tokens wire.TokenSource // nil: none
	http   *http.Client
}

const (
	maxAdminAnswer    = 1 << 20
	maxAdminRedirects = 10
)

func newAdmin(o *Options) *admin {
	return &admin{hosts: adminHosts{urls: o.AdminURLs()}, tokens: o.tokens(),
		http: &http.Client{Transport: credential.Transport(o.TLSConfig, o.TLS.CAFile()), Timeout: 15 * time.Second, CheckRedirect: forwardToken}}
}

// forwardToken keeps the token when a broker redirects a request to the topic's
// owner with status 307. net/http drops it whenever the host changes.
func forwardToken(req *http.Request, via []*http.Request) error {
	previous := via[len(via)-1]
	token := previous.Header.Get("Authorization")
	switch {
	case len(via) >= maxAdminRedirects:
		return errors.New("too many redirects")
	case token == "":
		req.Header.Del("Authorization")
	case previous.URL.Scheme == "https" && req.URL.Scheme != "https":
		return errors.New("a redirect from HTTPS to HTTP would expose the token")
	case req.Response.StatusCode == http.StatusTemporaryRedirect:
		req.Header.Set("Authorization", token)
	}
	return nil
}

func (a *admin) close() { a.http.CloseIdleConnections() }

// statusError is an unsuccessful HTTP response.
type statusError struct {
	code   int
	reason string
}

func (s *statusError) Error() string {
	return fmt.Sprintf("%d %s: %s", s.code, http.StatusText(s.code), s.reason)
}

// do makes a request. out is left alone when the answer is empty, which means
// "not set".
func (a *admin) do(ctx context.Context, method, path string, in, out any) error {
	if err := a.roundTrip(ctx, method, path, in, out); err != nil {
		fix := credential.NegotiationFix(err.Error(), "pulsar.tls", "check admin_url and the role's permissions")
		return errcode.PulsarAdminFailed.Errorf("admin request %s %s failed: %w", method, path, err).WithFix(fix)
	}
	return nil
}

func (a *admin) get(ctx context.Context, path string, out any) error {
	return a.do(ctx, http.MethodGet, path, nil, out)
}

func (a *admin) roundTrip(ctx context.Context, method, path string, in, out any) error {
	return a.hosts.try(ctx, func(base string) error { return a.request(ctx, method, base+"/admin/v2/"+path, in, out) })
}

func (a *admin) request(ctx context.Context, method, target string, in, out any) error {
	var body io.Reader
	if in != nil {
		b, err := json.Marshal(in)
		if err != nil {
			return err
		}
		body = bytes.NewReader(b)
	}
	req, err := http.NewRequestWithContext(ctx, method, target, body)
	if err != nil {
		return err
	}
	req.Header.Set("Content-Type", "application/json")
	if a.tokens != nil {
		token, err := a.tokens.Token(ctx)
		if err != nil {
			return err
		}
		req.Header.Set("Authorization", "Bearer "+token)
	}
	res, err := a.http.Do(req)
	if err != nil {
		return &unansweredError{err}
	}
	defer res.Body.Close()
	answer, err := io.ReadAll(io.LimitReader(res.Body, maxAdminAnswer))
	if err != nil {
		return &unansweredError{err}
	}
	if res.StatusCode >= 300 {
		var why struct{ Reason string }
		if json.Unmarshal(answer, &why) != nil || why.Reason == "" {
			why.Reason = string(answer[:min(len(answer), 200)])
		}
		err := &statusError{res.StatusCode, why.Reason}
		if isUnavailable(res.StatusCode) {
			return &unansweredError{err}
		}
		return err
	}
	if out == nil || len(bytes.TrimSpace(answer)) == 0 {
		return nil
	}
	if err := json.Unmarshal(answer, out); err != nil {
		return fmt.Errorf("invalid response: %w", err)
	}
	return nil
}

func isStatus(err error, code int) bool {
	var s *statusError
	return errors.As(err, &s) && s.code == code
}

// isDenied reports a missing permission, for which brokers use both statuses.
func isDenied(err error) bool {
	return isStatus(err, http.StatusUnauthorized) || isStatus(err, http.StatusForbidden)
}

// unlessWithheld returns nil for the errors that a retry would get again: the role may not
// ask, the topic does not exist, or topic policies are disabled.
func unlessWithheld(err error) error {
	if isDenied(err) || isStatus(err, http.StatusNotFound) || isStatus(err, http.StatusMethodNotAllowed) {
		return nil
	}
	return err
}

func (n topicName) path() string {
	return "persistent/" + n.namespace + "/" + url.PathEscape(n.local)
}

// lookup returns whether the topic exists, and its partition count.
func (a *admin) lookup(ctx context.Context, n topicName) (exists bool, partitions int, err error) {
	var meta struct{ Partitions int }
	err = a.get(ctx, n.path()+"/partitions?checkAllowAutoCreation=false", &meta)
	if isStatus(err, http.StatusNotFound) {
		return false, 0, nil
	}
	return err == nil, meta.Partitions, err
}

// create creates the topic; one that exists is no error.
func (a *admin) create(ctx context.Context, n topicName, partitions int32) error {
	var err error
	if partitions > 1 {
		err = a.do(ctx, http.MethodPut, n.path()+"/partitions", partitions, nil)
	} else {
		err = a.do(ctx, http.MethodPut, n.path(), nil, nil)
	}
	if isStatus(err, http.StatusConflict) {
		return nil
	}
	return err
}

// restore recreates a deleted topic, or the deleted partitions of a topic.
func (a *admin) restore(ctx context.Context, n topicName, partitions int32) error {
	if partitions == 0 {
		return a.create(ctx, n, 0)
	}
	err := a.do(ctx, http.MethodPut, n.path()+"/partitions", partitions, nil)
	if isStatus(err, http.StatusConflict) {
		return a.do(ctx, http.MethodPost, n.path()+"/createMissedPartitions", nil, nil)
	}
	return err
}

// enforcesSchema reports whether a topic or namespace, given by its path, is
// known to enforce schema validation.
func (a *admin) enforcesSchema(ctx context.Context, path string) (enforced bool) {
	err := a.get(ctx, path+"/schemaValidationEnforced?applied=true", &enforced)
	return err == nil && enforced
}

// hasSchema reports whether a topic is known to have a schema.
func (a *admin) hasSchema(ctx context.Context, n topicName) bool {
	return a.get(ctx, "schemas/"+n.namespace+"/"+url.PathEscape(n.local)+"/schema", nil) == nil
}

// maxMessageSize returns the policy that applies to the topic; 0: none.
func (a *admin) maxMessageSize(ctx context.Context, n topicName) (size int, err error) {
	err = a.get(ctx, n.path()+"/maxMessageSize?applied=true", &size)
	return size, err
}

type retention struct {
	Minutes int64 `json:"retentionTimeInMinutes"`
	MB      int64 `json:"retentionSizeInMB"`
}

func (a *admin) retention(ctx context.Context, n topicName) (r retention, err error) {
	err = a.get(ctx, n.path()+"/retention?applied=true", &r)
	return r, err
}

// quotaPolicy has the limits that apply to each partition. They are not positive if there are none.
type quotaPolicy struct {
	backlogLimit
	evictsByAge bool
}

func (a *admin) backlogQuota(ctx context.Context, n topicName) (quotaPolicy, error) {
	var quotas map[string]struct {
		LimitSize, LimitTime int64
		Policy               string
	}
	err := a.get(ctx, n.path()+"/backlogQuotaMap?applied=true", &quotas)
	age := quotas["message_age"]
	return quotaPolicy{
		backlogLimit: backlogLimit{Time: time.Duration(age.LimitTime) * time.Second, Bytes: quotas["destination_storage"].LimitSize},
		evictsByAge:  age.LimitTime > 0 && age.Policy == "consumer_backlog_eviction",
	}, err
}

// compacts reports whether the broker compacts a topic automatically, or would after creating it.
func (a *admin) compacts(ctx context.Context, n topicName) (bool, error) {
	const policy = "/compactionThreshold?applied=true"
	var threshold int64
	err := a.get(ctx, n.path()+policy, &threshold)
	if isStatus(err, http.StatusNotFound) || isStatus(err, http.StatusMethodNotAllowed) { // the latter without topic policies
		err = a.get(ctx, "namespaces/"+n.namespace+policy, &threshold)
	}
	return threshold > 0, err
}
