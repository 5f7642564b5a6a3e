//go:build integration

package factory

import (
	"context"
	"encoding/base64"
	"fmt"
	"log/slog"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/sink"
	"github.com/binlogmq/binlogmq/sink/sinktest"
	"github.com/binlogmq/binlogmq/test/testenv"
)

// A token is reused for half of its lifetime. The other half must cover a login
// at a broker that has just started on a busy machine.
const tokenLifetime = 16 * time.Second

// loginCase is a sink whose secret file is wrong at first, and then corrected.
type loginCase struct {
	name, sink   string // FILE stands for the file's path
	wrong, right string
	code         errcode.Code // while the secret is wrong
}

// run publishes for longer than a token lasts.
func (c loginCase) run(t *testing.T, topic string) {
	ctx, cancel := context.WithTimeout(t.Context(), 4*time.Minute)
	defer cancel()
	file := filepath.Join(t.TempDir(), "secret")
	noError(t, os.WriteFile(file, []byte(c.wrong), 0o600))
	d := parseLogins(t, "address: db", strings.Replace(c.sink, "FILE", file, 1))
	s, err := NewSink(&d.Sinks[0], SinkEnv{Deployment: "test", Destination: c.name, Logger: slog.New(slog.DiscardHandler)})
	noError(t, err)
	defer s.Close(ctx)
	for ; errcode.Of(err) != c.code; time.Sleep(50 * time.Millisecond) {
		if ctx.Err() != nil {
			t.Fatalf("got %v, want %s", err, c.code)
		}
		_, err = s.(sink.Broker).ReadMarker(ctx)
	}
	if t.Log(err); strings.Contains(err.Error(), c.wrong) {
		t.Errorf("the error shows the secret: %v", err)
	}
	noError(t, os.WriteFile(file, []byte(c.right+"\n"), 0o600))
	_, err = s.Partitions(ctx, topic)
	noError(t, err)
	r := sinktest.NewRecorder(nil)
	for sequence := int64(1); sequence <= 16; sequence++ {
		_, err := s.Publish(ctx, sink.NewSlab(sinktest.Messages(r, topic, 0, sequence, 1)...))
		noError(t, err)
		noError(t, s.Flush(ctx))
		time.Sleep(tokenLifetime / 10)
	}
	if done, failed := r.Count(); done != 16 || failed > 0 {
		t.Errorf("%d messages done, %d failed: %v", done, failed, s.Status().Err)
	}
}

// runLogins runs all cases at once, whatever -parallel says: they mostly wait.
func runLogins(t *testing.T, topic func() string, cases []loginCase) {
	var wg sync.WaitGroup
	defer wg.Wait()
	for _, c := range cases {
		topic := topic()
		wg.Go(func() { t.Run(c.name, func(t *testing.T) { c.run(t, topic) }) })
	}
}

func TestKafkaLogins(t *testing.T) {
	testenv.FullOnly(t) // the sink's own tests log in with fixed credentials
	t.Parallel()
	k := testenv.NewSecureKafka(t, "connections.max.reauth.ms=600000", // sessions end with their token
		"listener.name.sasltls.sasl.enabled.mechanisms=OAUTHBEARER,PLAIN",
		"listener.name.sasltls.oauthbearer.sasl.jaas.config=org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule required "+
			`unsecuredLoginStringClaim_sub="broker" unsecuredValidatorRequiredScope="publish";`)
	jwt := func(scope string, expires time.Time) string {
		encode := base64.RawURLEncoding.EncodeToString
		return encode([]byte(`{"alg":"none"}`)) + "." + encode(fmt.Appendf(nil, `{"sub":"cdc","scope":%q,"exp":%d}`, scope, expires.Unix()+1)) + "."
	}
	issuer := testenv.NewTokenServer(t, tokenLifetime, func(r url.Values, expires time.Time) string { return jwt(r.Get("scope"), expires) })
	with := func(sasl string) string {
		return fmt.Sprintf("kafka: {brokers: %q, delivery: at_least_once, tls: {ca: %q}, sasl: {%s}}", k.SASLTLS, k.CA, sasl)
	}
	later := time.Now().Add(time.Hour)
	runLogins(t, func() string { return k.Topic(1) }, []loginCase{
		{"oauth", with("oauth: {token_url: '" + issuer.URL + "/token', client_id: cdc, client_secret_file: FILE, scopes: publish, extensions: {logicalCluster: lkc-1}}"),
			"outdated", "first-secret", errcode.ConfigOAuth},
		{"token", with("token_file: FILE"), jwt("other", later), jwt("publish", later), errcode.KafkaAuthentication},
		{"password", with("mechanism: plain, password_file: FILE, user: " + k.User), "outdated", k.Password, errcode.KafkaAuthentication},
	})
	if issuer.Issued.Load() < 2 {
		t.Error("the token was not renewed")
	}
}

func TestPulsarLogins(t *testing.T) {
	testenv.FullOnly(t) // the sink's own tests log in with fixed credentials
	t.Parallel()
	b := testenv.NewSecurePulsar(t, "authenticationRefreshCheckSeconds=1")
	issuer := testenv.NewTokenServer(t, tokenLifetime, func(r url.Values, expires time.Time) string {
		return b.Sign(fmt.Sprintf(`{"sub":%q,"exp":%d}`, r.Get("audience"), expires.Unix()+1))
	})
	with := func(login string) string {
		return fmt.Sprintf("pulsar: {url: %q, tls: {ca: %q}, %s}", b.TLSURL, b.CA, login)
	}
	keyFile := func(secret string) string {
		return fmt.Sprintf(`{"type":"client_credentials","client_id":"cdc","client_secret":%q,"issuer_url":%q}`, secret, issuer.URL)
	}
	const oauth = "oauth: {credentials_file: FILE, audience: admin}"
	runLogins(t, b.Topic, []loginCase{
		{"wire", with(oauth), keyFile("outdated"), keyFile("first-secret"), errcode.ConfigOAuth},
		{"client", with("producer: client, " + oauth), keyFile("outdated"), keyFile("first-secret"), errcode.ConfigOAuth},
		{"token", with("token_file: FILE, topics: {partitions: 2}, admin_url: '" + b.AdminURL + "'"), "outdated", b.Token("admin"), errcode.PulsarAccessDenied},
	})
	if issuer.Issued.Load() < 3 {
		t.Error("no token was renewed")
	}
}
