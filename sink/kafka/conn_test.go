package kafka

import (
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	crand "crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"log/slog"
	"math/big"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/segmentio/kafka-go/protocol/metadata"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/internal/lib/finding"
	"github.com/binlogmq/binlogmq/sink"
	"github.com/binlogmq/binlogmq/sink/kafka/internal/wire"
	"github.com/binlogmq/binlogmq/test/testenv/lockedbuf"
)

// certificate makes a key and a certificate for 127.0.0.1.
func certificate(t testing.TB) (tls.Certificate, *x509.CertPool) {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), crand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	tmpl := &x509.Certificate{
		SerialNumber: big.NewInt(1), NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().Add(time.Hour),
		IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)}, IsCA: true, BasicConstraintsValid: true,
		KeyUsage: x509.KeyUsageDigitalSignature | x509.KeyUsageCertSign,
	}
	der, err := x509.CreateCertificate(crand.Reader, tmpl, tmpl, &key.PublicKey, key)
	if err != nil {
		t.Fatal(err)
	}
	leaf, err := x509.ParseCertificate(der)
	if err != nil {
		t.Fatal(err)
	}
	pool := x509.NewCertPool()
	pool.AddCert(leaf)
	return tls.Certificate{Certificate: [][]byte{der}, PrivateKey: key, Leaf: leaf}, pool
}

func roundTripThrough(t *testing.T, o Options, opts ...kgo.Opt) {
	t.Helper()
	s := newSink(t, o)
	ctx := ctxFor(t, patience)
	if _, err := s.Partitions(ctx, "shop"); err != nil {
		t.Fatal(err)
	}
	var f fates
	if _, err := s.Publish(ctx, sink.NewSlab(numbered(&f, "shop", 2, 0, 500)...)); err != nil {
		t.Fatal(err)
	}
	if err := s.Flush(ctx); err != nil {
		t.Fatal(err)
	}
	verify(t, readAll(t, o.Brokers, "shop", 500, opts...), 500)
}

func TestTLSAndSASL(t *testing.T) {
	cert, pool := certificate(t)
	cl := fakeCluster(t, kfake.NumBrokers(2), kfake.SeedTopics(2, "shop"), kfake.EnableSASL(), kfake.TLS(&tls.Config{Certificates: []tls.Certificate{cert}}),
		kfake.Superuser("PLAIN", "alice", "secret-p"), kfake.Superuser("SCRAM-SHA-256", "bob", "secret-2"), kfake.Superuser("SCRAM-SHA-512", "carol", "secret-5"))
	conf := &tls.Config{RootCAs: pool}
	for _, c := range []config.SASL{
		{Mechanism: "plain", User: "alice", Password: "secret-p"},
		{Mechanism: "scram-sha-256", User: "bob", Password: "secret-2"},
		{Mechanism: "SCRAM-SHA-512", User: "carol", Password: "secret-5"},
	} {
		t.Run(c.Mechanism, func(t *testing.T) {
			s := newSink(t, Options{Brokers: cl.ListenAddrs(), SASL: &c, TLSConfig: conf})
			ctx := ctxFor(t, patience)
			if n, err := s.Partitions(ctx, "shop"); n != 2 || err != nil {
				t.Fatalf("Partitions = %d, %v", n, err)
			}
			var f fates
			if _, err := s.Publish(ctx, sink.NewSlab(numbered(&f, "shop", 2, 0, 100)...)); err != nil {
				t.Fatal(err)
			}
			if err := s.Flush(ctx); err != nil {
				t.Fatal(err)
			}
			if ok, errs := f.count(); ok != 100 {
				t.Errorf("%d done, %v", ok, errs)
			}
			if found := s.Check(ctx, "shop"); hasError(found) {
				t.Errorf("findings %+v", found)
			}
		})
	}
	t.Run("wrong password", func(t *testing.T) {
		var log lockedbuf.Buffer
		for _, c := range []config.SASL{
			{Mechanism: "plain", User: "alice", Password: "wrong-word"},
			{Mechanism: "scram-sha-256", User: "bob", Password: "wrong-word"},
			{Mechanism: "scram-sha-512", User: "nobody", Password: "wrong-word"},
		} {
			s := newSink(t, Options{
				Brokers: cl.ListenAddrs(), SASL: &c,
				Logger:    slog.New(slog.NewTextHandler(&log, nil)),
				TLSConfig: conf,
			})
			found := s.Check(ctxFor(t, patience))
			if !hasError(found) || !strings.Contains(found[0].Summary(), "KAFKA_AUTHENTICATION") || !strings.Contains(found[0].Fix, "sasl") {
				t.Errorf("findings %+v", found)
			}
			_, err := s.Partitions(ctxFor(t, 100*time.Millisecond), "shop")
			if !errors.Is(err, context.DeadlineExceeded) {
				t.Errorf("Partitions: %v", err)
			}
			var auth *wire.AuthError
			for ctx := ctxFor(t, patience); !errors.As(s.Status().Err, &auth); time.Sleep(time.Millisecond) {
				if ctx.Err() != nil {
					t.Fatalf("status %+v", s.Status())
				}
			}
			for _, text := range []string{err.Error(), auth.Error(), found[0].Summary()} {
				if strings.Contains(text, "wrong-word") {
					t.Errorf("the password shows: %s", text)
				}
			}
			if err := s.Close(ctxFor(t, patience)); err != nil {
				t.Fatal(err)
			}
		}
		if strings.Contains(log.String(), "wrong-word") {
			t.Errorf("the password is logged:\n%s", log.String())
		}
	})
	t.Run("no TLS", func(t *testing.T) {
		s := newSink(t, at(cl.ListenAddrs()))
		if found := s.Check(ctxFor(t, patience)); !hasError(found) || !strings.Contains(found[0].Summary()+found[0].Fix, "TLS") && !strings.Contains(found[0].Summary(), "tls") {
			t.Errorf("findings %+v", found)
		}
	})
	t.Run("unknown authority", func(t *testing.T) {
		s := newSink(t, Options{Brokers: cl.ListenAddrs(), TLSConfig: &tls.Config{}})
		if found := s.Check(ctxFor(t, patience)); !hasError(found) || !strings.Contains(found[0].Summary(), "certificate") {
			t.Errorf("findings %+v", found)
		}
	})
	t.Run("TLS alone", func(t *testing.T) {
		open := fakeCluster(t, kfake.NumBrokers(1), kfake.SeedTopics(2, "shop"), kfake.TLS(&tls.Config{Certificates: []tls.Certificate{cert}}))
		roundTripThrough(t, Options{Brokers: open.ListenAddrs(), TLSConfig: conf}, kgo.DialTLSConfig(conf))
	})
	t.Run("PLAIN without TLS", func(t *testing.T) {
		open := fakeCluster(t, kfake.NumBrokers(1), kfake.SeedTopics(2, "shop"), kfake.EnableSASL(), kfake.Superuser("PLAIN", "alice", "secret-p"))
		roundTripThrough(t, Options{Brokers: open.ListenAddrs(), SASL: &config.SASL{Mechanism: "plain", User: "alice", Password: "secret-p"}}, kgo.SASL(plain.Auth{User: "alice", Pass: "secret-p"}.AsMechanism()))
	})
}

func hasError(found []sink.Finding) bool {
	for _, f := range found {
		if f.Severity == sink.SeverityError {
			return true
		}
	}
	return false
}

func TestUnusablePasswordIsNotShown(t *testing.T) {
	_, err := New(complete(Options{SASL: &config.SASL{Mechanism: "scram-sha-256", User: "u", Password: "hidden\x07"}}))
	if errcode.Of(err) != errcode.KafkaOptionsInvalid || strings.Contains(err.Error(), "hidden") {
		t.Errorf("error %v", err)
	}
}

func TestCheck(t *testing.T) {
	cl := fakeCluster(t, kfake.NumBrokers(3))
	for name, conf := range map[string]map[string]string{
		"plain": nil, "short": {"retention.ms": "60000", "max.message.bytes": "1000", "min.insync.replicas": "1"}, "compacted": {"cleanup.policy": "compact"},
	} {
		if err := cl.CreateTopic(name, 2, conf); err != nil {
			t.Fatal(err)
		}
	}
	ctx := ctxFor(t, patience)
	expect := func(t *testing.T, found []sink.Finding, severity finding.Severity, where, what string) {
		t.Helper()
		for _, f := range found {
			if f.Severity == severity && strings.Contains(f.Location, where) && strings.Contains(f.Summary(), what) {
				return
			}
		}
		t.Errorf("no %s about %s: %s in %+v", severity, where, what, found)
	}
	t.Run("topics", func(t *testing.T) {
		s := newSink(t, at(append(cl.ListenAddrs(), "127.0.0.1:1")))
		found := s.Check(ctx, "plain", "short", "compacted", "missing", "bad/name", "short")
		expect(t, found, sink.SeverityWarning, "broker 127.0.0.1:1", "connect")
		expect(t, found, sink.SeverityWarning, "short", "1m0s")
		expect(t, found, sink.SeverityWarning, "short", "max.message.bytes is 1000")
		expect(t, found, sink.SeverityInfo, "compacted", "without a key")
		expect(t, found, sink.SeverityError, "missing", "does not exist")
		expect(t, found, sink.SeverityError, "bad/name", "KAFKA_TOPIC_NAME")
	})
	t.Run("creating", func(t *testing.T) {
		s := newSink(t, Options{Brokers: cl.ListenAddrs(), Topics: config.KafkaTopics{Create: new(true), ReplicationFactor: 1}})
		expect(t, s.Check(ctx, "missing"), sink.SeverityWarning, "missing", "replication factor 1")
		if cl.TopicInfo("missing") != nil {
			t.Error("check has created the topic")
		}
		cl.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.CreateTopics}, Err: kerr.PolicyViolation})
		expect(t, s.Check(ctx, "missing"), sink.SeverityError, "missing", "Policy")
	})
	t.Run("a shared problem is reported once", func(t *testing.T) {
		s := newSink(t, Options{Brokers: cl.ListenAddrs(), Topics: config.KafkaTopics{Create: new(true), ReplicationFactor: 1}})
		found := s.Check(ctx, "e", "d", "c", "b", "a")
		if len(found) != 1 || found[0].Location != "5 topics: a, b, c and 2 more" {
			t.Errorf("findings %+v", found)
		}
	})
	t.Run("more replicas", func(t *testing.T) {
		k := &checker{Sink: newSink(t, at([]string{"b:9092"})), ctx: ctx}
		res := &metadata.Response{}
		for _, id := range []int32{7, 5, 6} {
			res.Brokers = append(res.Brokers, metadata.ResponseBroker{NodeID: id})
		}
		topic := &metadata.ResponseTopic{Name: "one"}
		for n := range int32(2) {
			topic.Partitions = append(topic.Partitions, metadata.ResponsePartition{PartitionIndex: n, ReplicaNodes: []int32{6}})
		}
		want := `echo '{"version":1,"partitions":[{"topic":"one","partition":0,"replicas":[6,5,7]},{"topic":"one","partition":1,"replicas":[6,7,5]}]}' > replicas.json` +
			"\nkafka-reassign-partitions.sh --bootstrap-server b:9092 --execute --reassignment-json-file replicas.json"
		if got := k.replicate(res, topic); got != want {
			t.Errorf("%s\nwant\n%s", got, want)
		}
		k.Sink = newSink(t, Options{
			Brokers: []string{"b:9092"}, Delivery: Transactional,
			Deployment: "test", Destination: "shop", Sink: "out",
		})
		for name, want := range map[string]string{
			"one":             "--topic one --replication-factor 3 --config min.insync.replicas=2",
			k.o.cursorTopic(): "--partitions 1 --config cleanup.policy=compact --replication-factor 3 --config min.insync.replicas=2",
		} {
			if got := k.create(res, name); !strings.Contains(got, want) {
				t.Errorf("%s\nwant %s", got, want)
			}
		}
		res.Brokers = res.Brokers[:2]
		if got := k.replicate(res, topic); !strings.Contains(got, "2 of the 3 brokers") {
			t.Error(got)
		}
	})
	t.Run("rights", func(t *testing.T) {
		s := newSink(t, at(cl.ListenAddrs()))
		h := cl.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.InitProducerID}, Err: kerr.ClusterAuthorizationFailed, Count: -1}, kfake.Fault{Keys: []kmsg.Key{kmsg.DescribeConfigs}, Err: kerr.TopicAuthorizationFailed, Count: -1})
		defer h.Remove()
		found := s.Check(ctx, "plain")
		expect(t, found, sink.SeverityError, "Kafka at", "producer ID")
		expect(t, found, sink.SeverityWarning, "plain", "cannot be read")
	})
	t.Run("nobody there", func(t *testing.T) {
		s := newSink(t, at([]string{"127.0.0.1:1"}))
		if found := s.Check(ctx); len(found) != 1 || found[0].Severity != sink.SeverityError || found[0].Fix == "" {
			t.Errorf("findings %+v", found)
		}
	})
}
