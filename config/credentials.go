package config

import (
	"maps"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"unicode"

	"github.com/binlogmq/binlogmq/internal/lib/auth/credential"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
)

// OAuth obtains tokens with the OAuth 2.0 client credentials grant.
type OAuth struct {
	// The token endpoint.
	TokenURL string `yaml:"token_url"`
	// An OpenID Connect issuer, from which the token endpoint is discovered.
	IssuerURL string `yaml:"issuer_url"`
	// The client ID.
	ClientID string `yaml:"client_id"`
	// The client secret.
	ClientSecret Secret `yaml:"client_secret"`
	// A [file](../guide/deployment.md#secrets-in-files) with the client secret.
	ClientSecretFile string `yaml:"client_secret_file" effect:"local"`
	// A Pulsar key file instead: JSON with `client_id`, `client_secret` and optionally `issuer_url`.
	CredentialsFile string `yaml:"credentials_file" effect:"local"`
	// The scopes to request.
	// Default: none.
	Scopes []string `yaml:"scopes"`
	// The audience to request.
	// Default: none.
	Audience string `yaml:"audience"`
	// SASL extensions for Kafka, such as `logicalCluster` and `identityPoolId`.
	// Default: none.
	Extensions map[string]string `yaml:"extensions"`
	// For the OAuth server; see [TLS](#tls).
	// Default: the system's authorities.
	TLS *TLS `yaml:"tls" accepts:"bool" empty:"error"`
}

// AWSIAM logs in to Amazon RDS or MSK with signed tokens.
type AWSIAM struct {
	// The region of the database or cluster.
	// Default: from the host name, then `AWS_REGION`.
	Region string `yaml:"region"`
	// A profile in AWS's shared configuration files.
	// Default: the default credential chain.
	Profile string `yaml:"profile"`
	// A role to assume.
	// Default: none.
	RoleARN string `yaml:"role_arn"`
}

const (
	oauthBearer = "oauthbearer"
	verifyCA    = "ca"
)

// tokenSources counts the configured sources of an OAUTHBEARER token.
func (s *SASL) tokenSources() int {
	return countSet(s.OAuth != nil, s.AWSIAM != nil, s.TokenFile != "")
}

func countSet(conditions ...bool) (n int) {
	for _, set := range conditions {
		if set {
			n++
		}
	}
	return n
}

// checkSecret rejects a secret that is set both under key and in key_file.
func (r *report) checkSecret(key string, value Secret, file string) {
	r.require(value == "" || file == "", key+"_file", "the secret is also set inline").withFix("remove one of the two")
}

// checkMySQLLogin checks the keys that a source and meta.mysql have in common.
func (r *report) checkMySQLLogin(key string, s *Source) {
	r.checkAddresses(key+".address", s.Address, s.AWSIAM == nil)
	r.checkUser(key+".user", s.User)
	r.checkSecret(key+".password", s.Password, s.PasswordFile)
	r.checkTLS(key+".tls", s.TLS)
	if s.AWSIAM != nil {
		r.require(s.Password == "" && s.PasswordFile == "", key+".aws_iam", "replaces the password").withFix("remove password and password_file")
		r.checkAWSIAM(key+".aws_iam", s.AWSIAM, s.TLS)
	}
}

func (r *report) checkAWSIAM(key string, a *AWSIAM, t *TLS) {
	r.require(t != nil, key, "requires an encrypted connection").withFix("set tls")
	r.require(a.RoleARN == "" || strings.HasPrefix(a.RoleARN, "arn:"), key+".role_arn", "expected arn:aws:iam::ACCOUNT:role/NAME")
}

func (r *report) checkSASL(key string, s *SASL, t *TLS) {
	r.require(s.Mechanism != "", key+".mechanism", "required; expected plain, scram-sha-256, scram-sha-512 or oauthbearer")
	if s.Mechanism != oauthBearer {
		r.require(s.tokenSources() == 0, key+".mechanism", "must be oauthbearer with oauth, aws_iam or token_file")
		r.checkUser(key+".user", s.User)
		r.checkSecret(key+".password", s.Password, s.PasswordFile)
		return
	}
	r.require(s.tokenSources() == 1, key, "oauthbearer requires exactly one of oauth, aws_iam and token_file")
	r.require(s.User == "" && s.Password == "" && s.PasswordFile == "", key, "oauthbearer takes no user or password").
		withFix("use oauth.client_id and oauth.client_secret")
	if s.AWSIAM != nil {
		r.checkAWSIAM(key+".aws_iam", s.AWSIAM, t)
	}
	if s.OAuth != nil {
		r.checkOAuth(key+".oauth", s.OAuth)
	}
}

func (r *report) checkPulsarLogin(key string, p *Pulsar) {
	r.checkSecret(key+".token", p.Token, p.TokenFile)
	r.require(!strings.ContainsFunc(p.Token.Reveal(), unicode.IsSpace), key+".token", "contains whitespace")
	if p.OAuth != nil {
		r.require(p.Token == "" && p.TokenFile == "", key+".oauth", "replaces the token").withFix("remove token and token_file")
		r.require(len(p.OAuth.Extensions) == 0, key+".oauth.extensions", "applies only to Kafka")
		r.checkOAuth(key+".oauth", p.OAuth)
	}
}

// saslExtension matches name=value as RFC 7628 allows it.
var saslExtension = regexp.MustCompile(`^[A-Za-z]+=[ -~]+$`)

func (r *report) checkOAuth(key string, o *OAuth) {
	urls := countSet(o.TokenURL != "", o.IssuerURL != "")
	r.require(urls == 1 || urls == 0 && o.CredentialsFile != "", key, "exactly one of token_url and issuer_url is required")
	r.checkOAuthURL(key+".token_url", o.TokenURL)
	r.checkOAuthURL(key+".issuer_url", o.IssuerURL)
	r.checkSecret(key+".client_secret", o.ClientSecret, o.ClientSecretFile)
	if hasSecret := o.ClientSecret != "" || o.ClientSecretFile != ""; o.CredentialsFile == "" {
		r.require(o.ClientID != "" && hasSecret, key, "client_id and one of client_secret and client_secret_file are required, or credentials_file")
	} else {
		r.require(o.ClientID == "" && !hasSecret, key+".credentials_file", "replaces client_id and the client secret").withFix("remove them")
	}
	for _, name := range slices.Sorted(maps.Keys(o.Extensions)) {
		r.require(name != "auth" && saslExtension.MatchString(name+"="+o.Extensions[name]), childKey(key+".extensions", name),
			"expected a name of letters other than auth, and a value of printable ASCII")
	}
	r.checkTLS(key+".tls", o.TLS)
}

func (r *report) checkOAuthURL(key, text string) {
	u, err := url.Parse(text)
	valid := err == nil && (u.Scheme == "https" || u.Scheme == "http") && u.Host != "" && u.User == nil
	r.require(text == "" || valid, key, "expected an https:// or http:// URL without credentials")
}

// readHashSecrets replaces each hash_secret_file with its content. The secret
// shapes messages, so unlike a password it must not change while a sink runs.
func (r *report) readHashSecrets(key string, rules []ColumnRule) {
	for i := range rules {
		c, key := &rules[i], indexKey(key, i)+".hash_secret"
		if r.checkSecret(key, c.HashSecret, c.HashSecretFile); c.HashSecretFile == "" {
			continue
		}
		secret, err := credential.ReadFile("hash_secret_file", c.HashSecretFile)
		if err == nil {
			c.HashSecret, c.HashSecretFile = Secret(secret), ""
			continue
		}
		m := errcode.Describe(err)
		p := problem{code: errcode.ConfigSecretFile, line: r.line(key + "_file"), key: key + "_file", text: m.Problem, fix: m.Fix}
		if r.optionalSecrets {
			r.missingSecrets = append(r.missingSecrets, p)
		} else {
			r.record(p)
		}
	}
}
