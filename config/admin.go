package config

import (
	"cmp"
	"net"
	"strings"
)

const adminPort = "8088"

// Admin configures the HTTP server for probes, metrics, live control and the
// dashboard.
type Admin struct {
	// `host:port`. See [Access](api.md#access).
	// Default: off.
	Listen string `yaml:"listen" effect:"restart"`
	// The `host` or `host:port` at which other nodes reach this one, so that [any node
	// answers](../guide/deployment.md#any-node-answers). All nodes need the same token.
	Advertise string `yaml:"advertise" effect:"restart"`
	// Bearer token for `/api/`, the dashboard and profiles. An empty value means no token.
	// Default: none.
	Token Secret `yaml:"token" effect:"local"`
	// A file with the token, reread for each request.
	TokenFile string `yaml:"token_file" effect:"local"`
	// Serve HTTPS, including the probes.
	// Default: off.
	TLS *ServerTLS `yaml:"tls" effect:"restart" accepts:"bool" empty:"error"`
	// Refuse every change, including snapshot requests and reloads, also through the socket.
	ReadOnly bool `yaml:"read_only" effect:"local"`
	// Serve Go profiles under `/debug/pprof/`.
	Pprof bool `yaml:"pprof" effect:"local"`
	// Accept any SQL in snapshot conditions over HTTP. Anyone who may request a snapshot can then read everything that
	// the source user can.
	AllowSQLConditions bool `yaml:"allow_sql_conditions" effect:"local"`
}

// HasToken reports whether the listener serves more than probes and metrics.
func (a *Admin) HasToken() bool { return a.Token != "" || a.TokenFile != "" }

func (r *report) checkAdmin(c *Config) {
	a := &c.Admin
	if a.Listen != "" {
		r.checkAddress("admin.listen", a.Listen, true)
	}
	r.checkSecret("admin.token", a.Token, a.TokenFile)
	token := strings.TrimSpace(a.Token.Reveal())
	r.require(token != "" || a.Token == "", "admin.token", "is blank").withFix("set a token, or remove the key")
	r.require(!strings.ContainsFunc(token, func(c rune) bool { return c < ' ' || c > '~' }), "admin.token",
		"must be printable ASCII").withFix("generate one with: openssl rand -hex 32")
	r.require(a.TLS == nil || a.TLS.Cert != "" && a.TLS.Key != "", "admin.tls", "cert and key are required")
	// With file state, commands have the socket. With admin.advertise, checkAdvertise asks for the token.
	onlyListener := c.Meta.Shared() && a.Listen != "" && a.Advertise == ""
	if onlyListener && !a.HasToken() && !a.ReadOnly {
		r.refuse("admin.listen", "has no token, so no command could reach a process with shared state").
			withFix("set admin.token_file, or admin.read_only: true to serve only probes and metrics")
	}
}

// normalize adds the default ports.
func (a *Admin) normalize() {
	a.Listen = withPort(a.Listen, adminPort)
	_, port, _ := net.SplitHostPort(a.Listen)
	port = cmp.Or(port, adminPort)
	if net.ParseIP(a.Advertise) != nil { // a pod's IPv6 address has no brackets
		a.Advertise = net.JoinHostPort(a.Advertise, port)
	}
	a.Advertise = withPort(a.Advertise, port)
}

func (r *report) checkAdvertise(c *Config) {
	const key = "admin.advertise"
	a := &c.Admin
	if a.Advertise == "" || !r.checkAddress(key, a.Advertise, false) {
		return
	}
	host, _, _ := net.SplitHostPort(a.Advertise)
	reachable := hostName.MatchString(host)
	if ip := net.ParseIP(host); ip != nil {
		reachable = !ip.IsUnspecified()
	}
	r.require(reachable, key, "other nodes cannot connect to %s", show(host)).withFix("use this node's host name or IP address")
	r.require(a.Listen != "", key, "requires admin.listen")
	r.require(a.HasToken(), key, "requires admin.token or admin.token_file, with the same token on all nodes")
	r.require(c.Meta.Shared(), key, "requires meta.mysql or meta.zookeeper")
}
