// Package oauth obtains access tokens with the OAuth 2.0 client credentials grant.
package oauth

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"time"

	"golang.org/x/oauth2"
	"golang.org/x/oauth2/clientcredentials"
	"golang.org/x/sync/semaphore"

	"github.com/binlogmq/binlogmq/internal/lib/auth/credential"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
)

const (
	requestTimeout = 5 * time.Second // less than a broker's login timeout
	maxReuse       = 5 * time.Minute // limits the outage after a token is revoked
	retryInterval  = time.Second     // protects the server from reconnect loops
	assumedLife    = time.Minute     // of a token without expires_in
	maxDiscovery   = 1 << 20
)

// Options configure a Client.
type Options struct {
	TokenURL        string
	IssuerURL       string // used to discover an empty TokenURL
	ClientID        string
	ClientSecret    credential.Source
	CredentialsFile string // Pulsar's JSON key file; replaces ClientID and ClientSecret
	Scopes          []string
	Audience        string
	Transport       http.RoundTripper
}

// Client caches one token. It is safe for concurrent use.
type Client struct {
	opt  Options
	http *http.Client

	busy    *semaphore.Weighted // guards the fields below
	account account
	token   string
	expires time.Time
	renew   time.Time
	err     error // of the last request
}

// account is also the format of a credentials file.
type account struct {
	ID     string `json:"client_id"`
	Secret string `json:"client_secret"`
	Issuer string `json:"issuer_url"`
	Scope  string `json:"scope"`
}

// New reads the secret once, so that a wrong path fails at startup. It makes no
// request.
func New(o Options) (*Client, error) {
	c := &Client{opt: o, busy: semaphore.NewWeighted(1), http: &http.Client{
		Transport: o.Transport,
		// A redirect would forward the secret to another server.
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}}
	_, err := c.readAccount(context.Background())
	return c, err
}

// Token returns an access token. It requests a new one after half of the
// lifetime or when the secret has changed. If that fails, it returns the
// previous token until it expires.
func (c *Client) Token(ctx context.Context) (string, error) {
	a, err := c.readAccount(ctx)
	if err != nil {
		return "", err
	}
	if err := c.busy.Acquire(ctx, 1); err != nil {
		return "", err
	}
	defer c.busy.Release(1)
	if a != c.account || !time.Now().Before(c.renew) {
		t, err := c.request(ctx, a)
		if errors.Is(ctx.Err(), context.Canceled) {
			return "", ctx.Err()
		}
		now := time.Now()
		c.account, c.err, c.renew = a, err, now.Add(retryInterval)
		if err == nil {
			c.token, c.expires = t.AccessToken, cmp.Or(t.Expiry, now.Add(assumedLife))
			c.renew = now.Add(min(c.expires.Sub(now)/2, maxReuse))
		}
	}
	if c.err != nil && !time.Now().Before(c.expires) {
		// The cause is not wrapped, or sinks would take it for a broker failure.
		return "", errcode.ConfigOAuth.Errorf("no OAuth token for client %s from %s: %v", a.ID, cmp.Or(c.opt.TokenURL, a.Issuer), c.err).
			WithFix(credential.NegotiationFix(c.err.Error(), "oauth.tls", "check the oauth section and the server"))
	}
	return c.token, nil
}

func (c *Client) readAccount(ctx context.Context) (a account, err error) {
	path := c.opt.CredentialsFile
	if path == "" {
		secret, err := c.opt.ClientSecret(ctx)
		return account{ID: c.opt.ClientID, Secret: secret, Issuer: c.opt.IssuerURL}, err
	}
	text, err := credential.ReadFile("oauth.credentials_file", path)
	if err != nil {
		return a, err
	}
	if json.Unmarshal([]byte(text), &a) != nil || a.ID == "" || a.Secret == "" {
		return a, errcode.ConfigSecretFile.Errorf("oauth.credentials_file %s is not a key file", path).WithFix("use JSON with client_id and client_secret")
	}
	if a.Issuer = cmp.Or(c.opt.IssuerURL, a.Issuer); a.Issuer == "" && c.opt.TokenURL == "" {
		return a, errcode.ConfigSecretFile.Errorf("oauth.credentials_file %s has no issuer_url", path).WithFix("set oauth.issuer_url or oauth.token_url")
	}
	return a, nil
}

func (c *Client) request(ctx context.Context, a account) (t *oauth2.Token, err error) {
	ctx, cancel := context.WithTimeout(context.WithValue(ctx, oauth2.HTTPClient, c.http), requestTimeout)
	defer cancel()
	defer c.http.CloseIdleConnections()
	grant := clientcredentials.Config{ClientID: a.ID, ClientSecret: a.Secret, TokenURL: c.opt.TokenURL, Scopes: c.opt.Scopes}
	if len(grant.Scopes) == 0 {
		grant.Scopes = strings.Fields(a.Scope)
	}
	if c.opt.Audience != "" {
		grant.EndpointParams = url.Values{"audience": {c.opt.Audience}}
	}
	if grant.TokenURL == "" {
		if grant.TokenURL, err = c.discover(ctx, a.Issuer); err != nil {
			return nil, err
		}
	}
	t, err = grant.Token(ctx)
	if refusal, ok := errors.AsType[*oauth2.RetrieveError](err); ok {
		// The response may echo the request, so show only its standard fields.
		reason := strings.TrimSpace(refusal.ErrorCode + " " + refusal.ErrorDescription)
		reason = strings.NewReplacer(a.Secret, "***", url.QueryEscape(a.Secret), "***").Replace(reason)
		err = fmt.Errorf("HTTP %d %.300q", refusal.Response.StatusCode, reason)
	}
	return t, err
}

// discover returns the token endpoint of an OpenID Connect issuer.
func (c *Client) discover(ctx context.Context, issuer string) (string, error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, strings.TrimRight(issuer, "/")+"/.well-known/openid-configuration", nil)
	if err != nil {
		return "", err
	}
	res, err := c.http.Do(req)
	if err != nil {
		return "", err
	}
	defer res.Body.Close()
	var found struct {
		Endpoint string `json:"token_endpoint"`
	}
	if json.NewDecoder(io.LimitReader(res.Body, maxDiscovery)).Decode(&found) != nil || found.Endpoint == "" {
		return "", fmt.Errorf("%s has no token_endpoint (HTTP %d)", req.URL.Path, res.StatusCode)
	}
	if req.URL.Scheme == "https" && !strings.HasPrefix(found.Endpoint, "https://") {
		return "", errors.New("the issuer's token_endpoint does not use HTTPS")
	}
	return found.Endpoint, nil
}
