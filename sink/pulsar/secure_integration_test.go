//go:build integration

package pulsar

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/sink"
	"github.com/binlogmq/binlogmq/sink/sinktest"
	"github.com/binlogmq/binlogmq/test/testenv"
)

// TestSecure sends over TLS with a token, and where the broker knows client certificates, with one of these; and without TLS
// with tokens of less right.
func TestSecure(t *testing.T) {
	t.Parallel()
	b := testenv.NewSecurePulsar(t,
		"authenticationProviders=org.apache.pulsar.broker.authentication.AuthenticationProviderToken,org.apache.pulsar.broker.authentication.AuthenticationProviderTls",
		"superUserRoles=admin,localhost") // the certificate's name is its role
	ca, err := os.ReadFile(b.CA)
	if err != nil {
		t.Fatal(err)
	}
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(ca)
	pair, err := tls.LoadX509KeyPair(b.Cert, b.Key)
	if err != nil {
		t.Fatal(err)
	}
	for _, k := range tierKinds {
		for how, certificates := range map[string][]tls.Certificate{"token": nil, "certificate": {pair}} {
			t.Run(k.name+" "+how, func(t *testing.T) {
				o := options(b.PulsarBroker, k, k.name+how)
				o.URL, o.AdminURL = b.TLSURL, ""
				o.TLSConfig = &tls.Config{MinVersion: tls.VersionTLS12, RootCAs: roots, Certificates: certificates}
				if certificates == nil {
					o.Token = config.Secret(b.Token("admin"))
				}
				s := open(t, o)
				topic := b.Topic() + "-" + k.name + "-" + how
				r := sinktest.NewRecorder(nil)
				msgs := sinktest.Messages(r, topic, 0, 1, 2000)
				if _, err := s.Publish(within(t), sink.NewSlab(msgs...)); err != nil {
					t.Fatal(err)
				}
				if err := s.Flush(within(t)); err != nil {
					t.Fatalf("%v; %v", err, s.Status().Err)
				}
				if _, failed := r.Count(); failed > 0 {
					t.Errorf("%d messages failed: %v", failed, s.Status().Err)
				}
			})
		}
	}

	b.Admin(http.MethodPost, "namespaces/public/default/permissions/writer", `["produce"]`)
	t.Run("subscription prefix", func(t *testing.T) {
		const ns = "namespaces/public/prefixed"
		b.Admin(http.MethodPut, ns, "{}")
		b.Admin(http.MethodPost, ns+"/subscriptionAuthMode", `"Prefix"`)
		for role, refused := range map[string]bool{"cdc": true, "binlogmq": false} {
			b.Admin(http.MethodPost, ns+"/permissions/"+role, `["produce", "consume"]`)
			o := options(b.PulsarBroker, kinds[1], "prefix")
			o.Token = config.Secret(b.Token(role))
			o.CheckTopics = []string{"public/prefixed/t"}
			found := fmt.Sprint(open(t, o).Check(within(t)))
			if strings.Contains(found, "set-subscription-auth-mode") != refused || strings.Contains(found, "grant") {
				t.Errorf("role %s: %s", role, found)
			}
		}
	})
	t.Run("admin redirect", func(t *testing.T) {
		other := httptest.NewServer(redirectTo(b.AdminURL, http.StatusTemporaryRedirect))
		defer other.Close()
		o := options(b.PulsarBroker, kinds[1], "redirect")
		o.Token, o.AdminURL, o.Topics.Partitions = config.Secret(b.Token("admin")), other.URL, 2
		if n, err := open(t, o).Partitions(within(t), b.Topic()+"-redirect"); n != 2 || err != nil {
			t.Errorf("got %d partitions, %v", n, err)
		}
	})
	t.Run("no admin role", func(t *testing.T) {
		o := options(b.PulsarBroker, kinds[1], "plain")
		o.Token = config.Secret(b.Token("writer"))
		s := open(t, o)
		send(t, s, b.Topic()+"-plain", 1, 5)
		_, readErr := s.ReadMarker(within(t))
		if err := s.WriteMarker(within(t), "a"); !errors.Is(err, sink.ErrMarkerUnavailable) || !errors.Is(readErr, sink.ErrMarkerUnavailable) {
			t.Errorf("write: %v; read: %v", err, readErr)
		}
		must(t, s.current.backend.ping(within(t), "persistent://pulsar/system/forbidden"))
		o.Topics.Partitions, o.CheckTopics = 2, []string{b.Topic() + "-partitioned"}
		if found := checkErrors(t, open(t, o)); !strings.Contains(found, errcode.PulsarTopicMissing.Tag()) {
			t.Errorf("got %q", found)
		}
	})
	for _, k := range kinds {
		t.Run(k.name+" rights", func(t *testing.T) {
			o := options(b.PulsarBroker, k, "tokens")
			o.Token, o.AdminURL = config.Secret(b.Token("writer")), ""
			topic := b.Topic() + "-" + k.name
			s := open(t, o)
			send(t, s, topic, 1, 5)
			state := s.AppendState(nil)
			send(t, s, topic, 6, 10)
			if err := s.Close(within(t)); err != nil {
				t.Fatal(err)
			}
			// What has no receipt cannot be looked for; check says so before.
			s = resume(t, o, state)
			send(t, s, topic, 4, 20)
			if n := s.duplicates.Load(); n < 7 { // more if a link was lost
				t.Errorf("%d duplicates", n)
			}
			if found := s.Check(within(t)); !slices.ContainsFunc(found, func(f sink.Finding) bool {
				return f.Severity == sink.SeverityWarning && strings.Contains(f.Summary(), "cannot consume")
			}) {
				t.Errorf("%+v", found)
			}

			if k.producer == ProducerClient && !testenv.Full() {
				return // the library retries each denied request for ten seconds
			}
			forged := b.Token("writer")
			forged = forged[:len(forged)-8] + "AAAAAAAA"
			for name, token := range map[string]string{"forged": forged, "without rights": b.Token("stranger")} {
				o.Token = config.Secret(token)
				s := open(t, o)
				r := sinktest.NewRecorder(nil)
				if _, err := s.Publish(within(t), sink.NewSlab(sinktest.Messages(r, b.Topic()+"-"+k.name, 0, 1, 1)...)); err != nil {
					t.Fatal(err)
				}
				if err := shows(t, s, "check the token"); strings.Contains(err.Error(), token) {
					t.Errorf("%s: the status is %v", name, err)
				}
				found := s.Check(within(t))
				if len(found) < 2 || found[1].Severity != sink.SeverityError || !strings.Contains(found[1].Fix, "check the token") {
					t.Errorf("%s: %+v", name, found)
				}
			}
		})
	}
}
