package factory

import (
	"context"
	"fmt"
	"strings"

	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/internal/lib/auth/credential"
	"github.com/binlogmq/binlogmq/internal/lib/auth/oauth"
)

// secretFile returns a source that rereads path, or nil if path is empty. It
// reads the file now, so that a wrong path fails at startup.
func secretFile(key, path string) (credential.Source, error) {
	if path == "" {
		return nil, nil
	}
	_, err := credential.ReadFile(key, path)
	return credential.From(key, "", path), err
}

// mysqlPassword returns nil if the section has a fixed password.
func mysqlPassword(section, user, file string, iam *config.AWSIAM) (func(context.Context, string) (string, error), error) {
	if iam != nil {
		signer := NewAWSSigner(iam)
		return func(ctx context.Context, address string) (string, error) { return signer.RDSToken(ctx, address, user) }, nil
	}
	read, err := secretFile(section+".password_file", file)
	if read == nil {
		return nil, err
	}
	return func(ctx context.Context, _ string) (string, error) { return read(ctx) }, err
}

// mysqlOrigin describes the secrets of a section. Both arguments may be nil.
func mysqlOrigin(tls *config.TLS, iam *config.AWSIAM) credential.Origin {
	origin := credential.Origin{Configured: true, Generated: iam != nil}
	if tls != nil {
		origin.KeyPair = []string{tls.Cert, tls.Key}
	}
	return origin
}

// kafkaSecret returns the source of the SASL password or token, or nil for a
// fixed password and without SASL.
func kafkaSecret(k *config.Kafka) (credential.Source, error) {
	switch s := k.SASL; {
	case s == nil:
		return nil, nil
	case s.AWSIAM != nil:
		signer := NewAWSSigner(s.AWSIAM)
		return func(ctx context.Context) (string, error) { return signer.MSKToken(ctx, k.Brokers[0]) }, nil
	case s.PasswordFile != "":
		return secretFile("kafka.sasl.password_file", s.PasswordFile)
	default:
		return bearerToken("kafka.sasl", s.TokenFile, s.OAuth)
	}
}

// bearerToken returns nil if neither file nor o is set.
func bearerToken(section, file string, o *config.OAuth) (credential.Source, error) {
	if o != nil {
		return oauthToken(section+".oauth", o)
	}
	read, err := secretFile(section+".token_file", file)
	if read == nil {
		return nil, err
	}
	return func(ctx context.Context) (string, error) {
		token, err := read(ctx)
		return strings.TrimSpace(token), err
	}, err
}

func oauthToken(section string, o *config.OAuth) (credential.Source, error) {
	tls, err := o.TLS.Client()
	if err != nil {
		return nil, fmt.Errorf("%s.%w", section, err)
	}
	client, err := oauth.New(oauth.Options{
		TokenURL: o.TokenURL, IssuerURL: o.IssuerURL, Scopes: o.Scopes, Audience: o.Audience,
		ClientID: o.ClientID, CredentialsFile: o.CredentialsFile,
		ClientSecret: credential.From(section+".client_secret_file", o.ClientSecret.Reveal(), o.ClientSecretFile),
		Transport:    credential.Transport(tls, o.TLS.CAFile()),
	})
	if err != nil {
		return nil, err
	}
	return client.Token, nil
}
