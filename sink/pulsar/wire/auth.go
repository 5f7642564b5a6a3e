package wire

import "context"

// TokenSource supplies the token for each login and re-authentication. It must
// be safe for concurrent use.
type TokenSource interface {
	Token(ctx context.Context) (string, error)
}

// TokenFunc adapts a function to a TokenSource.
type TokenFunc func(context.Context) (string, error)

// Token calls f.
func (f TokenFunc) Token(ctx context.Context) (string, error) { return f(ctx) }

func (c *Client) token(ctx context.Context) (string, error) {
	if c.o.Tokens == nil {
		return c.o.Token, nil
	}
	return c.o.Tokens.Token(ctx)
}

func (c *Client) authMethod() string {
	switch {
	case c.o.Token != "" || c.o.Tokens != nil:
		return "token"
	case c.o.TLS != nil && (len(c.o.TLS.Certificates) > 0 || c.o.TLS.GetClientCertificate != nil):
		return "tls"
	}
	return "none"
}

// answerChallenge sends the current token. The broker asks for it when the
// previous one has expired.
func (c *Client) answerChallenge(send func(typ int, body []byte) error) error {
	ctx, cancel := context.WithTimeout(c.ctx, c.o.ConnectTimeout)
	defer cancel()
	token, err := c.token(ctx)
	if err != nil {
		return err
	}
	return send(cmdAuthResponse, c.authResponse(token))
}

func (c *Client) authResponse(token string) []byte {
	data := appendText(nil, credentialsAuthMethodName, c.authMethod())
	data = appendText(data, credentialsAuthData, token)
	b := appendText(nil, authClientVersion, clientVersion)
	b = appendData(b, authResponse, data)
	return appendNum(b, authProtocolVersion, protocolVersion)
}
