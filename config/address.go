package config

import (
	"cmp"
	"maps"
	"net"
	"net/netip"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/internal/lib/syntax/sourceurl"
	"github.com/binlogmq/binlogmq/internal/lib/tablefilter"
)

var hostName = regexp.MustCompile(`^[\w.-]*[A-Za-z][\w.-]*$`)

// withPort adds port to a host name or an IP address that has none. An IPv6
// address needs brackets, because its last group could be meant as the port.
func withPort(address, port string) string {
	ip, err := netip.ParseAddr(strings.Trim(address, "[]"))
	if hostName.MatchString(address) || err == nil && (ip.Is4() || address[0] == '[') {
		return address + ":" + port
	}
	return address
}

// normalizeAddresses splits comma-separated entries and adds the default port.
func normalizeAddresses(list Strings, port string) (out Strings) {
	for _, item := range list {
		if strings.ContainsAny(item, "@=") { // keep credentials whole, so that no error shows a part
			out = append(out, item)
			continue
		}
		for _, address := range splitCommas(item) {
			out = append(out, withPort(address, port))
		}
	}
	return out
}

// normalizeBrokers also removes a protocol prefix that agrees with tls and sasl.
func (k *Kafka) normalizeBrokers() {
	protocol := "PLAINTEXT"
	if k.TLS != nil {
		protocol = "SSL"
	}
	if k.SASL != nil {
		protocol = "SASL_" + protocol
	}
	k.Brokers = normalizeAddresses(k.Brokers, "9092")
	for i, broker := range k.Brokers {
		if scheme, rest, ok := strings.Cut(broker, "://"); ok && (scheme == "kafka" || strings.EqualFold(scheme, protocol)) {
			k.Brokers[i] = withPort(rest, "9092")
		}
	}
}

func (p *Pulsar) normalizeURL() {
	for scheme, port := range map[string]string{"pulsar://": "6650", "pulsar+ssl://": "6651"} {
		if hosts, ok := strings.CutPrefix(p.URL, scheme); ok {
			p.URL = scheme + strings.Join(normalizeAddresses(Strings{hosts}, port), ",")
		}
	}
}

// normalizeLogin replaces connection URLs with the settings that they contain.
// It passes a URL's database to useDatabase.
func (r *report) normalizeLogin(key string, s *Source, useDatabase func(urlKey, database string)) {
	written := s.Address
	s.Address = nil
	if s.URL != "" {
		if len(written) > 0 {
			r.invalid(key+".url", "set either url or address, not both")
		}
		r.applyURL(key, key+".url", s.URL.Reveal(), s, useDatabase)
		s.URL = ""
	}
	for i, address := range written {
		if sourceurl.Is(address) {
			r.applyURL(key, indexKey(key+".address", i), address, s, useDatabase)
		} else {
			s.Address = append(s.Address, address)
		}
	}
	s.Address = normalizeAddresses(s.Address, "3306")
}

var patternEscaper = strings.NewReplacer(`\`, `\\`, ".", `\.`, "*", `\*`, "?", `\?`, "!", `\!`)

func (r *report) applyURL(source, key, text string, s *Source, useDatabase func(urlKey, database string)) {
	u, err := sourceurl.Parse(text)
	if err != nil {
		r.record(problem{code: errcode.ConfigInvalid, line: r.line(key), key: source, text: err.Error(), unreadable: true})
		return
	}
	s.Address = append(s.Address, u.Addresses...)
	s.User, s.Password = cmp.Or(s.User, u.User), cmp.Or(s.Password, Secret(u.Password))
	if u.User != "" && u.User != s.User || u.Password != "" && Secret(u.Password) != s.Password {
		r.invalid(key, "the URL conflicts with user or password").withFix("set each in one place")
	}
	if u.TLS != nil {
		tls := TLS{CA: u.CA, Cert: u.Cert, Key: u.Key, InsecureSkipVerify: u.SkipVerify}
		if u.VerifyCA && u.CA != "" {
			tls.Verify = verifyCA
		}
		agree := *u.TLS == (s.TLS != nil) && (s.TLS == nil || *s.TLS == tls)
		if !agree && (s.TLS != nil || s.DisableTLS) {
			r.invalid(key, "the URL conflicts with tls").withFix("configure TLS in one place")
		} else if *u.TLS {
			s.TLS = &tls
		} else {
			s.DisableTLS = true
		}
	}
	if u.IgnoredParameters > 0 {
		r.warn(key, "URL parameters are ignored", "only user, password, socket and the TLS parameters apply; remove the others")
	}
	if u.Database != "" {
		useDatabase(key, u.Database)
	}
}

func (r *report) captureDatabase(key, database string, d *Destination) {
	// The database is the starting set, unless tables begins with an inclusion.
	if tablefilter.Implicit(d.Tables) {
		d.Tables = slices.Insert(d.Tables, 0, patternEscaper.Replace(database)+".*")
	} else if f, err := tablefilter.New(d.Tables); err == nil && !slices.Equal(f.Schemas(), []string{database}) {
		hint := "tables decides what is captured; remove the database from the URL"
		if d.Name == "" {
			hint += ", and keep the pipeline's name with name: " + destinationName(database)
		}
		r.warn(key, "database in the URL is ignored", hint)
	}
}

// noteURLDatabase copies the map, which the configuration that is being resolved shares.
func (r *report) noteURLDatabase(destination, database string) {
	all := map[string]string{}
	maps.Copy(all, r.urlDatabases)
	all[destination] = database
	r.urlDatabases = all
}

// ImpliedDatabase returns the database of a destination's URL, if that selects its tables
// because tables is missing or starts with an exclusion. Otherwise it returns "".
func (c *Config) ImpliedDatabase(d *Destination) string {
	database, tables := c.origin.urlDatabases[d.Name], d.Tables
	if forClients := c.ClientTables(d); forClients != nil {
		tables = forClients
	}
	// A program may have changed the list since it was resolved.
	unchanged := len(tables) > 0 && tables[0] == patternEscaper.Replace(database)+".*" && tablefilter.Implicit(tables[1:])
	if !unchanged {
		return ""
	}
	return database
}

func (r *report) checkAddresses(key string, list Strings, allowSockets bool) {
	if len(list) == 0 {
		r.invalid(key, "required; expected host:port")
	}
	for i, address := range list {
		if !allowSockets || !strings.HasPrefix(address, "/") {
			r.checkAddress(indexKey(key, i), address, false)
		}
	}
}

// checkAddress requires host:port. A listener may omit the host and use port 0.
func (r *report) checkAddress(key, address string, listener bool) bool {
	host, port, splitErr := net.SplitHostPort(address)
	number, portErr := strconv.ParseUint(port, 10, 16)
	switch {
	case strings.ContainsAny(address, "@="):
		r.invalid(key, "must not contain credentials; expected host:port")
	case strings.Contains(address, "://"):
		r.invalid(key, "expected host:port without a scheme; encryption and authentication have their own keys")
	case splitErr != nil && listener:
		r.invalid(key, "%s is not host:port; write 127.0.0.1:PORT for this host only, or :PORT for all interfaces", show(address))
	case splitErr != nil:
		r.invalid(key, "%s is not host:port or [IPv6]:port", show(address))
	case portErr != nil || number == 0 && !listener:
		r.invalid(key, "the port must be a number from 1 to 65535")
	case host == "" && !listener:
		r.invalid(key, "the host is missing")
	default:
		return true
	}
	return false
}

func (r *report) checkURL(key, url string, schemes ...string) bool {
	switch {
	case strings.Contains(url, "@"):
		r.invalid(key, "must not contain credentials; use token")
	case !slices.ContainsFunc(schemes, func(s string) bool { return strings.HasPrefix(url, s) }):
		r.invalid(key, "expected %shost:port", strings.Join(schemes, "host:port or "))
	default:
		return true
	}
	return false
}
