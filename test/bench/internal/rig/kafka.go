//go:build bench

package rig

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/binlogmq/binlogmq/test/testenv"
)

// Kafka is a broker with three listeners.
type Kafka struct {
	Plain, TLS string
	Distant    string // behind a Delay
	CA         string // path of the certificate authority for TLS

	admin  *kadm.Client
	logDir string
}

// NewKafka starts a broker for t.
func NewKafka(t *testing.T) *Kafka {
	certs, addrs := testenv.NewCertificates(t), testenv.FreeAddresses(t, 2)
	k := &Kafka{TLS: addrs[0], Distant: Delay(t, addrs[1]), CA: certs.CA}
	pair := filepath.Join(t.TempDir(), "pair.pem")
	Check(t, os.WriteFile(pair, []byte(Output(t, "cat", certs.Key, certs.Cert)), 0o600))
	cluster := testenv.NewKafka(t, 1,
		fmt.Sprintf("listeners=CLIENT://127.0.0.1:@PORT@,CONTROLLER://127.0.0.1:@CONTROLLER@,TLS://%s,DISTANT://%s", k.TLS, addrs[1]),
		fmt.Sprintf("advertised.listeners=CLIENT://127.0.0.1:@PORT@,TLS://%s,DISTANT://%s", k.TLS, k.Distant),
		"listener.security.protocol.map=CLIENT:PLAINTEXT,CONTROLLER:PLAINTEXT,TLS:SSL,DISTANT:PLAINTEXT",
		"ssl.keystore.type=PEM", "ssl.keystore.location="+pair,
		// Free the disk as soon as a run's topics are deleted.
		"log.segment.delete.delay.ms=200", "log.initial.task.delay.ms=0")
	k.Plain, k.admin = cluster.Bootstrap[0], cluster.Admin()
	k.logDir = cluster.LogDir(1)
	return k
}

// createTopics creates topics that are deleted when t ends.
func (k *Kafka) createTopics(t *testing.T, partitions int, compacted bool, topics ...string) {
	configs := map[string]*string{}
	if compacted {
		configs["cleanup.policy"] = new("compact")
	}
	created, err := k.admin.CreateTopics(t.Context(), int32(partitions), 1, configs, topics...)
	Check(t, err)
	Check(t, created.Error())
	t.Cleanup(func() {
		_, err := k.admin.DeleteTopics(context.Background(), topics...)
		Check(t, err)
	})
	for start := time.Now(); ; time.Sleep(pollPeriod) {
		if _, err := k.messages(t, topics); err == nil || time.Since(start) > time.Minute {
			Check(t, err)
			return
		}
	}
}

// messages returns how many messages the topics hold.
func (k *Kafka) messages(t *testing.T, topics []string) (n int, err error) {
	ends, err := k.admin.ListEndOffsets(t.Context(), topics...)
	if err != nil {
		return 0, err
	}
	ends.Each(func(o kadm.ListedOffset) { n += int(o.Offset) })
	return n, ends.Error()
}

func (k *Kafka) pidFile() string { return filepath.Join(filepath.Dir(k.logDir), "pid") }

func (k *Kafka) cpu(t *testing.T) float64 { return pidFileCPU(t, k.pidFile()) }

func (k *Kafka) storedBytes(t *testing.T, topics []string) (bytes int64) {
	for _, topic := range topics {
		segments, err := filepath.Glob(filepath.Join(k.logDir, topic+"-*", "*.log"))
		Check(t, err)
		for _, segment := range segments {
			info, err := os.Stat(segment)
			Check(t, err)
			bytes += info.Size()
		}
	}
	return bytes
}

func (k *Kafka) consume(t *testing.T, topics []string) receiver {
	consumer, err := kgo.NewClient(kgo.SeedBrokers(k.Plain), kgo.ConsumeTopics(topics...))
	Check(t, err)
	t.Cleanup(consumer.Close)
	return func(ctx context.Context) (values [][]byte) {
		consumer.PollFetches(ctx).EachRecord(func(r *kgo.Record) { values = append(values, r.Value) })
		return values
	}
}
