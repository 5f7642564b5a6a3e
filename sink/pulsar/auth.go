package pulsar

import (
	"github.com/binlogmq/binlogmq/internal/lib/auth/credential"
	"github.com/binlogmq/binlogmq/sink/pulsar/wire"
)

// tokens returns nil if the sink logs in without a token.
func (o *Options) tokens() wire.TokenSource {
	switch {
	case o.TokenFunc != nil:
		return wire.TokenFunc(o.TokenFunc)
	case o.Token != "":
		return wire.TokenFunc(credential.Static(o.Token.Reveal()))
	}
	return nil
}
