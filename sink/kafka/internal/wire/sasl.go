package wire

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/segmentio/kafka-go/sasl"
	"github.com/segmentio/kafka-go/sasl/plain"
	"github.com/segmentio/kafka-go/sasl/scram"
)

// Login holds the credentials for SASL.
type Login struct {
	Mechanism, User, Password string
	Extensions                map[string]string // for oauthbearer

	// Secret, if set, replaces Password and is called for each login.
	Secret func(context.Context) (string, error)
}

// NewMechanism returns the SASL mechanism for l.
func NewMechanism(l Login) (sasl.Mechanism, error) {
	m, err := l.mechanism()
	if err != nil || l.Secret == nil {
		return m, err
	}
	return &rotatingMechanism{m, l}, nil
}

func (l *Login) mechanism() (sasl.Mechanism, error) {
	name := strings.ToLower(l.Mechanism)
	if name == "oauthbearer" {
		return oauthBearer{l.Password, l.Extensions}, nil
	}
	if l.User == "" {
		return nil, errors.New("kafka: sasl: user is missing")
	}
	var algo scram.Algorithm
	switch name {
	case "plain":
		return plain.Mechanism{Username: l.User, Password: l.Password}, nil
	case "scram-sha-256":
		algo = scram.SHA256
	case "scram-sha-512":
		algo = scram.SHA512
	default:
		return nil, fmt.Errorf("kafka: sasl: unknown mechanism %q; use plain, scram-sha-256, scram-sha-512 or oauthbearer", l.Mechanism)
	}
	m, err := scram.Mechanism(algo, l.User, l.Password)
	if err != nil {
		// The library's text may quote what it was given.
		return nil, errors.New("kafka: sasl: user or password contains characters that SCRAM does not allow")
	}
	return m, nil
}

// rotatingMechanism fetches the password or token for each login.
type rotatingMechanism struct {
	sasl.Mechanism // provides the name
	login          Login
}

func (r *rotatingMechanism) Start(ctx context.Context) (_ sasl.StateMachine, _ []byte, err error) {
	login := r.login
	if login.Password, err = login.Secret(ctx); err != nil {
		return nil, nil, err
	}
	m, err := login.mechanism()
	if err != nil {
		return nil, nil, err
	}
	return m.Start(ctx)
}

// oauthBearer is the client side of RFC 7628.
type oauthBearer struct {
	token      string
	extensions map[string]string
}

func (oauthBearer) Name() string { return "OAUTHBEARER" }

func (o oauthBearer) Start(context.Context) (sasl.StateMachine, []byte, error) {
	if o.token == "" || strings.ContainsFunc(o.token, func(r rune) bool { return r <= ' ' }) {
		return nil, nil, errors.New("the token is empty or contains white space")
	}
	message := fmt.Appendf(nil, "n,,\x01auth=Bearer %s\x01", o.token)
	for _, name := range slices.Sorted(maps.Keys(o.extensions)) {
		message = fmt.Appendf(message, "%s=%s\x01", name, o.extensions[name])
	}
	return o, append(message, 1), nil
}

// Next handles the broker's answer, which is empty unless it rejects the token.
func (oauthBearer) Next(_ context.Context, challenge []byte) (done bool, _ []byte, err error) {
	if len(challenge) > 0 {
		return false, nil, fmt.Errorf("the token was rejected: %.300q", challenge)
	}
	return true, nil, nil
}
