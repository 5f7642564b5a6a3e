// Package schemaregistry is a client for registries with Confluent's API.
package schemaregistry

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/sr"

	"github.com/binlogmq/binlogmq/codec"
	"github.com/binlogmq/binlogmq/internal/lib/auth/credential"
	"github.com/binlogmq/binlogmq/internal/lib/encoding/avro"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/sink"
)

const (
	requestTimeout   = 30 * time.Second
	conflictAttempts = 3
	latestVersion    = -1
	allVersions      = -2 // as many as the subject's compatibility level requires
	anyID            = -1
)

// ErrRateLimit is in the chain of an error for HTTP 429.
var ErrRateLimit = errors.New("limits the rate of requests")

// Options configures a [Client].
type Options struct {
	URLs                         []string // nodes of one registry, without credentials
	Transport                    *http.Transport
	User                         string // "" disables basic authentication
	Password                     credential.Source
	Token                        credential.Source // a bearer token instead of User; may be nil
	LogicalCluster, IdentityPool string            // sent with Token, for Confluent Cloud
	AutoRegister                 bool
	SubjectStrategy              string // topic, record or topic_record
}

// Client is safe for concurrent use. Requests are rare, so it keeps no
// connections and needs no closing.
type Client struct {
	o         Options
	nodes     []*sr.Client
	preferred atomic.Int32 // the node that answered last
}

// New returns a client without connecting.
func New(o Options) (*Client, error) {
	c := &Client{o: o}
	o.Transport.DisableKeepAlives = true
	httpClient := &http.Client{Transport: o.Transport, Timeout: requestTimeout}
	for _, address := range o.URLs {
		node, err := sr.NewClient(sr.URLs(address), sr.HTTPClient(httpClient), sr.UserAgent("binlogmq"), sr.PreReq(c.authenticate))
		if err != nil {
			return nil, fmt.Errorf("schema registry %s: %w", address, err)
		}
		c.nodes = append(c.nodes, node)
	}
	return c, nil
}

func (c *Client) authenticate(request *http.Request) error {
	if c.o.Token != nil {
		token, err := c.o.Token(request.Context())
		request.Header.Set("Authorization", "Bearer "+token)
		for name, value := range map[string]string{"Target-Sr-Cluster": c.o.LogicalCluster, "Confluent-Identity-Pool-Id": c.o.IdentityPool} {
			if value != "" {
				request.Header.Set(name, value)
			}
		}
		return err
	}
	if c.o.User == "" {
		return nil
	}
	password, err := c.o.Password(request.Context())
	request.SetBasicAuth(c.o.User, password)
	return err
}

// subject returns the subject under which a topic's schema is registered.
func (c *Client) subject(topic string, s codec.Schema) string {
	switch {
	case c.o.SubjectStrategy == "record":
		return s.Name
	case c.o.SubjectStrategy == "topic_record":
		return topic + "-" + s.Name
	case s.Key:
		return topic + "-key"
	}
	return topic + "-value"
}

// SchemaID implements bridge.Registry. It looks the schema up first, which also
// works on a read-only registry.
func (c *Client) SchemaID(ctx context.Context, topic string, s codec.Schema) (int32, error) {
	subject, schema, id := c.subject(topic, s), sr.Schema{Schema: s.Definition}, 0
	err := c.call(func(node *sr.Client) (err error) {
		// A concurrent registration can cause a conflict too, so only one that repeats counts.
		for range conflictAttempts {
			if id, err = c.lookUp(ctx, node, subject, schema); notFound(err) {
				id, err = node.RegisterSchema(ctx, subject, schema, anyID, latestVersion)
			}
			if status(err) != http.StatusConflict {
				break
			}
		}
		if err == nil && id <= 0 {
			return errors.New("the response has no schema ID")
		}
		return explainRejection(ctx, node, subject, schema, err)
	})
	return int32(id), err
}

// Check predicts the error of SchemaID, and changes nothing.
func (c *Client) Check(ctx context.Context, topic string, s codec.Schema) error {
	subject, schema := c.subject(topic, s), sr.Schema{Schema: s.Definition}
	return c.call(func(node *sr.Client) error {
		if _, err := c.lookUp(ctx, node, subject, schema); !notFound(err) {
			return explainRejection(ctx, node, subject, schema, err)
		}
		verbose := sr.WithParams(ctx, sr.Verbose)
		result, err := node.CheckCompatibility(verbose, subject, allVersions, schema)
		if code := status(err); code == http.StatusNotFound || code == http.StatusMethodNotAllowed { // older registries
			result, err = node.CheckCompatibility(verbose, subject, latestVersion, schema)
		}
		switch {
		case notFound(err): // a new subject
			return nil
		case err == nil && !result.Is:
			return incompatible(ctx, node, subject, schema, describe(errors.New(strings.Join(append([]string{"it is incompatible with an earlier version"}, result.Messages...), ": "))))
		}
		return explainRejection(ctx, node, subject, schema, err)
	})
}

// LatestSchema returns the newest definition in the subject of a topic's schema, or
// "" if there is none.
func (c *Client) LatestSchema(ctx context.Context, topic string, s codec.Schema) (definition string, err error) {
	err = c.call(func(node *sr.Client) error {
		latest, err := node.SchemaByVersion(ctx, c.subject(topic, s), latestVersion)
		if definition = latest.Schema.Schema; notFound(err) {
			return nil
		}
		return err
	})
	return definition, err
}

// Ping tests the address and the credentials.
func (c *Client) Ping(ctx context.Context) error {
	return c.call(func(node *sr.Client) error {
		_, err := node.Subjects(ctx)
		if status(err) == http.StatusForbidden { // the user may be limited to its own subjects
			return nil
		}
		return err
	})
}

// Definition returns the schema with an ID, or "" if the registry says that it has none.
func (c *Client) Definition(ctx context.Context, id int32) (definition string, err error) {
	err = c.call(func(node *sr.Client) error {
		schema, err := node.SchemaByID(ctx, int(id))
		if notFound(err) {
			return nil
		}
		definition = schema.Schema
		return err
	})
	return definition, err
}

// lookUp returns a notFound error only if the schema may be registered.
func (c *Client) lookUp(ctx context.Context, node *sr.Client, subject string, schema sr.Schema) (int, error) {
	found, err := node.LookupSchema(ctx, subject, schema)
	if notFound(err) && !c.o.AutoRegister {
		return 0, rejected(subject, "it is not registered, and auto_register is false",
			"register the schema that `binlogmq preview --schemas` prints, or set avro.registry.auto_register: true")
	}
	return found.ID, err
}

// call tries the nodes until one gives a final answer.
func (c *Client) call(request func(*sr.Client) error) (err error) {
	first := int(c.preferred.Load())
	for n := range c.nodes {
		i := (first + n) % len(c.nodes)
		err = request(c.nodes[i])
		switch code := status(err); {
		case err == nil || errcode.Of(err) != "":
			c.preferred.Store(int32(i))
			return err
		case code == http.StatusUnauthorized || code == http.StatusForbidden:
			return errcode.SinkRegistryDenied.Errorf("schema registry %s denies access: %s", c.o.URLs[i], describe(err))
		case code == http.StatusTooManyRequests:
			err = errcode.SinkRegistryUnavailable.Errorf("schema registry %s %w: %s", c.o.URLs[i], ErrRateLimit, describe(err)).WithFix("wait, or raise that limit")
			continue
		}
		fix := credential.NegotiationFix(err.Error(), "avro.registry.tls",
			"check the registry, avro.registry.tls and avro.registry.url, which for Apicurio ends in /apis/ccompat/v6 or v7")
		err = errcode.SinkRegistryUnavailable.Errorf("schema registry %s is unavailable: %s", c.o.URLs[i], describe(err)).WithFix(fix)
	}
	return err
}

// explainRejection decides by HTTP status, because the error codes of registries differ.
func explainRejection(ctx context.Context, node *sr.Client, subject string, schema sr.Schema, err error) error {
	switch status(err) {
	case http.StatusConflict:
		return incompatible(ctx, node, subject, schema, describe(err))
	case http.StatusUnprocessableEntity, http.StatusRequestEntityTooLarge:
		return rejected(subject, describe(err), "check the registry's mode, rules and size limit, or exclude the table from the sink")
	}
	return err
}

// incompatible replaces the registry's reason with the columns that differ, if it finds them.
func incompatible(ctx context.Context, node *sr.Client, subject string, schema sr.Schema, reason string) error {
	level := "NONE"
	if latest, err := node.SchemaByVersion(ctx, subject, latestVersion); err == nil {
		if columns, policy := avro.Explain(latest.Schema.Schema, schema.Schema); columns != "" {
			reason, level = columns, cmp.Or(policy, level)
		}
	}
	return rejected(subject, reason, fmt.Sprintf(`if consumers can handle the change, set the subject's compatibility to %s (Confluent: PUT /config/%s; Apicurio: an artifact rule); `+
		"otherwise route the table to a new topic, or exclude the changed column", level, url.PathEscape(subject)))
}

func rejected(subject, reason, fix string) error {
	return errcode.SinkSchemaRejected.Errorf("%w for subject %s: %s", sink.ErrSchemaRejected, subject, reason).WithFix(fix)
}

// status returns the HTTP status of an error response, or 0.
func status(err error) int {
	if response, ok := errors.AsType[*sr.ResponseError](err); ok {
		return response.StatusCode
	}
	return 0
}

// notFound reports an unknown subject, version or schema, as opposed to a wrong URL.
func notFound(err error) bool {
	response, ok := errors.AsType[*sr.ResponseError](err)
	return ok && response.ErrorCode/100 == http.StatusNotFound
}

// describe shortens an error, because a response may be a web page or quote whole schemas.
func describe(err error) string {
	text := fmt.Sprintf("%.400s", strings.Join(strings.Fields(err.Error()), " "))
	text, _, _ = strings.Cut(text, `: { "type"`)
	if code := status(err); code != 0 {
		return fmt.Sprintf("HTTP %d: %s", code, text)
	}
	return text
}
