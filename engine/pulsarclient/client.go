// Package pulsarclient adds Pulsar's producer: client to a program. Import it for that side effect:
//
//	import _ "github.com/binlogmq/binlogmq/engine/pulsarclient"
//
// It links pulsar-client-go, and with that parts of Kubernetes and gRPC. The default producer needs none of them.
//
// This package only translates calls. The sink decides when a producer may connect, resend and close.
package pulsarclient

import (
	"context"
	"crypto/tls"
	"strings"
	"time"

	official "github.com/apache/pulsar-client-go/pulsar"
	"github.com/apache/pulsar-client-go/pulsar/auth"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/binlogmq/binlogmq/sink/pulsar"
)

const keepAliveInterval = 15 * time.Second

func init() {
	pulsar.Library.NewClient = newClient
	pulsar.Library.NewMessage = newMessage
	pulsar.Library.ErrTooLarge = official.ErrMessageTooLarge
	pulsar.Library.ErrClosed = official.ErrProducerClosed
}

// client implements pulsar.LibraryClient.
type client struct {
	official.Client
	*clientLog
	opt pulsar.LibraryOptions
}

func newClient(o pulsar.LibraryOptions) (_ pulsar.LibraryClient, err error) {
	c := &client{clientLog: newClientLog(o.Logger), opt: o}
	co := official.ClientOptions{
		URL:                o.URL,
		ConnectionTimeout:  o.Timeout,
		OperationTimeout:   o.Timeout,
		KeepAliveInterval:  keepAliveInterval,
		MemoryLimitBytes:   -1, // the sink limits memory
		Logger:             c.clientLog,
		MetricsCardinality: official.MetricsCardinalityNone,
		MetricsRegisterer:  prometheus.NewRegistry(), // its own metrics stay out of ours
	}
	if strings.HasPrefix(o.URL, "pulsar+ssl://") {
		// Pass a prebuilt configuration, because the client hangs on an unreadable
		// file.
		co.TLSConfig = &tls.Config{MinVersion: tls.VersionTLS12}
		if o.TLSConfig != nil {
			co.TLSConfig = o.TLSConfig.Clone()
		}
	}
	switch {
	case o.Tokens != nil:
		co.Authentication = lazyProvider{auth.NewAuthenticationTokenFromSupplier(c.supplyToken)}
	case co.TLSConfig != nil && len(co.TLSConfig.Certificates) > 0:
		cert := co.TLSConfig.Certificates[0]
		co.Authentication = official.NewAuthenticationFromTLSCertSupplier(func() (*tls.Certificate, error) { return &cert, nil })
	}
	c.Client, err = official.NewClient(co)
	return c, err
}

// supplyToken has its own deadline, because the library passes no context.
func (c *client) supplyToken() (string, error) {
	ctx, cancel := context.WithTimeout(context.Background(), c.opt.TokenTimeout)
	defer cancel()
	return c.opt.Tokens.Token(ctx)
}

// lazyProvider keeps pulsar-client-go from fetching a token when it is created,
// so that an outage of the token server is retried like any failed connection.
type lazyProvider struct{ auth.Provider }

func (lazyProvider) Init() error { return nil }
