package factory

import (
	"context"
	"crypto/tls"
	"encoding/binary"
	"fmt"
	"io"
	"log/slog"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/go-mysql-org/go-mysql/mysql"

	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/connector"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/test/testenv"
	"github.com/binlogmq/binlogmq/test/testenv/bubble"
	"github.com/binlogmq/binlogmq/test/testenv/configtest"
)

// serveHandshakes runs a server that greets like MySQL and offers TLS. It counts the handshakes that fail.
func serveHandshakes(t *testing.T, certificates testenv.Certificates) (address string, failed *atomic.Int64) {
	pair, err := tls.LoadX509KeyPair(certificates.Cert, certificates.Key)
	noError(t, err)
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	noError(t, err)
	greeting := []byte("\x0a8.4.2\x00\x01\x00\x00\x0012345678\x00")
	greeting = binary.LittleEndian.AppendUint16(greeting, uint16(mysql.CLIENT_PROTOCOL_41|mysql.CLIENT_SSL|mysql.CLIENT_SECURE_CONNECTION))
	greeting = append(greeting, make([]byte, 29)...) // other flags, and the rest of the challenge
	const sslRequestBytes = 36
	failed = new(atomic.Int64)
	var server sync.WaitGroup
	server.Go(func() {
		for {
			conn, err := listener.Accept()
			if err != nil {
				return
			}
			_, _ = conn.Write(append([]byte{byte(len(greeting)), 0, 0, 0}, greeting...))
			_, _ = io.CopyN(io.Discard, conn, sslRequestBytes)
			if tls.Server(conn, &tls.Config{Certificates: []tls.Certificate{pair}}).Handshake() != nil {
				failed.Add(1)
			}
			conn.Close()
		}
	})
	t.Cleanup(func() {
		listener.Close()
		server.Wait()
	})
	return listener.Addr().String(), failed
}

// I11: a server blocks the whole host after 100 failed handshakes.
func TestADayWithAWrongCAFile(t *testing.T) {
	testenv.FullOnlyWithRace(t)
	address, failed := serveHandshakes(t, testenv.NewCertificates(t))
	otherCA := testenv.NewCertificates(t).CA
	today := time.Now()
	bubble.Test(t, func(t *testing.T) {
		time.Sleep(time.Until(today)) // when the certificates are valid
		ctx, stop := context.WithCancel(t.Context())
		var readers sync.WaitGroup
		var sources []*connector.Connector
		for i := range testenv.ByTier(2, 5) { // two exceed the limit unless they share their pause
			d := configtest.Reading(fmt.Sprint("shop", i), address, fmt.Sprint("user", i), "")
			d.Source.TLS = &config.TLS{CA: otherCA}
			source, err := NewSource(&d, SourceState{}, slog.New(slog.DiscardHandler))
			noError(t, err)
			sources = append(sources, source)
			readers.Go(func() { _, _ = source.Start(ctx) })
		}
		time.Sleep(24 * time.Hour)
		for _, source := range sources {
			if err := source.Status().Err; errcode.Of(err) != errcode.SourceTLS || !strings.Contains(err.Error(), "unknown authority") {
				t.Errorf("the status is %v", err)
			}
		}
		stop()
		readers.Wait()
	})
	if n := failed.Load(); n < 48 || n >= 100 {
		t.Errorf("%d failed handshakes, want one per half hour and under 100", n)
	}
	t.Log(failed.Load(), "failed handshakes")
}
