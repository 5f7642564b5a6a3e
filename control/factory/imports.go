package factory

import (
	"context"

	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/sink/pulsar"
)

// AWSSigner signs IAM login tokens.
type AWSSigner interface {
	// RDSToken returns a password for user at address, which is host:port.
	RDSToken(ctx context.Context, address, user string) (string, error)
	// MSKToken returns an OAUTHBEARER token for the cluster of broker.
	MSKToken(ctx context.Context, broker string) (string, error)
}

// NewAWSSigner is nil unless the program imports package engine/awsiam.
var NewAWSSigner func(*config.AWSIAM) AWSSigner

// CheckImports fails if a resolved configuration needs a package that the program does not import.
// It must pass before anything is built. A standby node would otherwise find out only at its takeover.
func CheckImports(cfg *config.Config) error {
	needsAWS := cfg.Meta.MySQL != nil && cfg.Meta.MySQL.AWSIAM != nil
	for _, d := range cfg.Destinations {
		needsAWS = needsAWS || d.Source.AWSIAM != nil
		for _, s := range d.Sinks {
			if k := s.Kafka; k != nil && k.SASL != nil {
				needsAWS = needsAWS || k.SASL.AWSIAM != nil
			}
			if s.Pulsar != nil && pulsar.UsesLibrary(s.Pulsar) && pulsar.Library.NewClient == nil {
				return missingImport("producer: client", "pulsarclient")
			}
		}
	}
	if needsAWS && NewAWSSigner == nil {
		return missingImport("aws_iam", "awsiam")
	}
	return nil
}

func missingImport(setting, name string) error {
	return errcode.ConfigInvalid.Errorf("this program was built without %s", setting).
		WithFixf(`add import _ "github.com/binlogmq/binlogmq/engine/%s" to it`, name)
}
