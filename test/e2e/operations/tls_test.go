//go:build integration

package operations

import (
	"crypto/rand"
	"crypto/rsa"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/binary"
	"encoding/pem"
	"fmt"
	"io"
	"math/big"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/go-mysql-org/go-mysql/mysql"
	"github.com/go-mysql-org/go-mysql/packet"

	"github.com/binlogmq/binlogmq/test/process"
	"github.com/binlogmq/binlogmq/test/testenv"
	"github.com/binlogmq/binlogmq/test/testenv/lockedbuf"
)

// listenWith serves each connection with handle until the test ends.
func listenWith(t *testing.T, handle func(net.Conn)) (address string) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	var handlers sync.WaitGroup
	handlers.Go(func() {
		for conn, err := listener.Accept(); err == nil; conn, err = listener.Accept() {
			handlers.Go(func() {
				defer conn.Close()
				handle(conn)
			})
		}
	})
	t.Cleanup(func() {
		listener.Close()
		handlers.Wait()
	})
	return listener.Addr().String()
}

// recordingRelay forwards connections to target, and keeps the bytes of both directions.
func recordingRelay(t *testing.T, target string) (address string, seen *lockedbuf.Buffer) {
	seen = new(lockedbuf.Buffer)
	return listenWith(t, func(client net.Conn) {
		server, err := net.Dial("tcp", target)
		if err != nil {
			return
		}
		go func() {
			defer server.Close()
			_, _ = io.Copy(server, io.TeeReader(client, seen))
		}()
		_, _ = io.Copy(client, io.TeeReader(server, seen))
	}), seen
}

// rsaCertificate writes a self-signed certificate that old servers can read too.
func rsaCertificate(t *testing.T) (certFile, keyFile string) {
	key, err := rsa.GenerateKey(rand.Reader, 2048)
	if err != nil {
		t.Fatal(err)
	}
	template := &x509.Certificate{
		SerialNumber: big.NewInt(1), Subject: pkix.Name{CommonName: "localhost"},
		NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().Add(24 * time.Hour),
	}
	cert, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	if err != nil {
		t.Fatal(err)
	}
	write := func(kind string, der []byte) string {
		return writeFile(t, string(pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der})))
	}
	return write("CERTIFICATE", cert), write("RSA PRIVATE KEY", x509.MarshalPKCS1PrivateKey(key))
}

// withTLS returns the configuration with a value for source.tls, unless that is "".
func (s *setup) withTLS(value string) string {
	if value == "" {
		return s.text()
	}
	return strings.Replace(s.text(), "password:", "tls: "+value+", password:", 1)
}

// withStateIn moves the state of a configuration to a database of db, which is reached at address.
func withStateIn(text string, db *testenv.Server, address, keys string) string {
	_, rest, _ := strings.Cut(text, ", save_interval")
	return fmt.Sprintf("meta: { mysql: { address: %q, user: root, database: %s, %s }, save_interval%s", address, db.Database(), keys, rest)
}

func checkSays(t *testing.T, text string, code int, wants ...string) {
	t.Helper()
	r := command(t, patience, "", "check", "-c", writeFile(t, text))
	if r.code != code {
		t.Errorf("exit code %d:\n%s%s", r.code, r.out, r.errs)
	}
	neat(t, r.out+r.errs)
	holds(t, "check", r.out, wants...)
}

// publishes requires that a configuration publishes a row of a snapshot, and then a large change.
func (s *setup) publishes(t *testing.T, db *testenv.Server, config func() string) {
	t.Helper()
	table := db.Database() + ".t"
	db.Exec("CREATE TABLE " + table + " (id INT PRIMARY KEY, v LONGTEXT)")
	db.Exec("INSERT INTO " + table + " VALUES (1, 'existing-value')")
	s.tables, s.start = table, "snapshot"
	p := process.Start(t, config())
	defer p.Stop()
	await := func(value string) {
		process.Eventually(t, value, patience, func() bool {
			lines, _ := os.ReadFile(s.lines)
			return strings.Contains(string(lines), value)
		})
	}
	await("existing-value")
	db.Exec("INSERT INTO " + table + " VALUES (2, CONCAT(REPEAT('x', 200000), 'changed-value'))")
	await("changed-value")
	if strings.Contains(p.Log(), "SOURCE_TLS") {
		t.Errorf("a login has failed:\n%s", p.Log())
	}
}

func TestMySQLConnectionsAreEncryptedByDefault(t *testing.T) {
	t.Parallel()
	db := testenv.MySQL(t, "mysql84")
	for _, c := range []struct{ tls, stateKey, summary string }{
		{"", "", "the connection is encrypted with TLS 1.3, but the server is not verified"},
		{"false", "tls: false", "the connection is not encrypted, because TLS is turned off"},
	} {
		s := newSetup(t, db)
		relay, seen := recordingRelay(t, db.Addr)
		s.address = relay
		var text string
		s.publishes(t, db, func() string {
			text = withStateIn(s.withTLS(c.tls), db, relay, c.stateKey)
			return text
		})
		for _, part := range []string{"existing-value", "changed-value", "innodb_lock_wait_timeout = 1", "SELECT"} {
			if visible := strings.Contains(seen.String(), part); visible != (c.tls == "false") {
				t.Errorf("tls %q: the relay sees %q: %t", c.tls, part, visible)
			}
		}
		if out := command(t, patience, "", "check", "-c", writeFile(t, text)).out; strings.Count(out, c.summary) != 2 {
			t.Errorf("want %q for the source and the state:\n%s", c.summary, out)
		}
	}
	s := newSetup(t, db)
	s.table(t, db)
	checkSays(t, s.withTLS(fmt.Sprintf("{ca: %q, verify: ca}", db.CAFile())), 0, "encrypted with TLS 1.3, and the server is verified")
}

func TestInitKeepsTheTLSMode(t *testing.T) {
	t.Parallel()
	db := testenv.MySQL(t, "mysql84")
	schema := db.Database()
	db.Exec("CREATE TABLE " + schema + ".t (id INT PRIMARY KEY)")
	for mode, want := range map[string]string{"DISABLED": "because TLS is turned off", "PREFERRED": "is encrypted with TLS 1.3"} {
		path := filepath.Join(t.TempDir(), "config.yaml")
		url := fmt.Sprintf("mysql://%s:%s@%s/%s?ssl-mode=%s", db.ReplUser, db.ReplPassword, db.Addr, schema, mode)
		process.Command(t, "init", url, "--no-check", "-c", path).Expect(0)
		holds(t, "check", command(t, patience, "", "check", "-c", path).out, want)
	}
}

const (
	unverified       = "{insecure_skip_verify: true}"
	unverifiedLegacy = "{insecure_skip_verify: true, allow_legacy: true}"
)

func TestTLSOfMySQL57(t *testing.T) {
	testenv.FullOnly(t)
	t.Parallel()
	cert, key := rsaCertificate(t)
	db := testenv.NewMySQL(t, "mysql57", "--ssl-cert="+cert, "--ssl-key="+key)
	s := newSetup(t, db)
	s.publishes(t, db, s.text)
	checkSays(t, s.text(), 0, "encrypted with TLS 1.1")
	checkSays(t, s.withTLS(unverified), 1, "[SOURCE_TLS]", "protocol TLS 1.2", "source.tls.allow_legacy: true")
	checkSays(t, s.withTLS(unverifiedLegacy), 0, "encrypted with TLS 1.1")

	// Go has no cipher with this key exchange.
	db.Restart("--ssl-cert="+cert, "--ssl-key="+key, "--ssl-cipher=DHE-RSA-AES256-SHA")
	failures := func() int {
		n, _ := strconv.Atoi(db.Query("SHOW GLOBAL STATUS LIKE 'Aborted_connects'")[0][1])
		return n
	}
	before := failures()
	s = newSetup(t, db)
	s.publishes(t, db, s.text)
	if n := failures() - before; n < 1 || n > 6 { // the reader and its watcher may start together
		t.Errorf("%d failed handshakes", n)
	}
	checkSays(t, s.text(), 0, "warn  the connection is not encrypted, because the TLS handshake with this old server failed")
	checkSays(t, s.withTLS(unverifiedLegacy), 1, "[SOURCE_TLS]", "cipher")
}

func TestOldCiphersOfANewServer(t *testing.T) {
	t.Parallel()
	db := testenv.NewMySQL(t, "mysql", "--tls-version=TLSv1.2", "--ssl-cipher=DHE-RSA-AES128-GCM-SHA256:AES128-GCM-SHA256")
	s := newSetup(t, db)
	s.table(t, db)
	checkSays(t, s.text(), 0, "encrypted with TLS 1.2")
	checkSays(t, s.withTLS(unverified), 1, "[SOURCE_TLS]", "RSA key exchange with source.tls.allow_legacy: true")
	checkSays(t, s.withTLS(unverifiedLegacy), 0, "encrypted with TLS 1.2")
	checkSays(t, withStateIn(s.text(), db, db.Addr, "tls: "+unverified), 1, "RSA key exchange with meta.mysql.tls.allow_legacy: true")

	db.Exec("SET GLOBAL ssl_cipher = 'DHE-RSA-AES128-GCM-SHA256'")
	db.Exec("ALTER INSTANCE RELOAD TLS")
	checkSays(t, s.text(), 1, "[SOURCE_TLS]", "set source.tls to false")
	checkSays(t, s.withTLS("false"), 0, "because TLS is turned off")
}

func TestFailedNegotiationsOfOtherServers(t *testing.T) {
	testenv.FullOnly(t)
	t.Parallel()
	db := testenv.MySQL(t, "mysql84")
	pair, err := tls.LoadX509KeyPair(rsaCertificate(t))
	if err != nil {
		t.Fatal(err)
	}
	old := &tls.Config{Certificates: []tls.Certificate{pair}, MinVersion: tls.VersionTLS10, MaxVersion: tls.VersionTLS11}
	address := listenWith(t, func(c net.Conn) { _ = tls.Server(c, old).Handshake() })
	for key, sink := range map[string]string{
		"kafka":          "kafka: {brokers: $ADDRESS, tls: true}",
		"pulsar":         "pulsar: {url: 'pulsar+ssl://$ADDRESS'}",
		"avro.registry":  "file: {path: '-'}\n        codec: avro\n        avro: {registry: {url: 'https://$ADDRESS'}}",
		"meta.zookeeper": "",
	} {
		s := newSetup(t, db)
		s.table(t, db)
		s.sink = sink
		text := s.text()
		if sink == "" {
			text = strings.Replace(text, fmt.Sprintf("file: { directory: %q }", s.meta), "zookeeper: {servers: [$ADDRESS], tls: true, auth: {user: u, password: p}}", 1)
		}
		t.Run(key, func(t *testing.T) {
			if sink == "" {
				testenv.FullOnly(t) // check waits for the quorum until its deadline
			}
			checkSays(t, strings.ReplaceAll(text, "$ADDRESS", address), 1, "allow TLS 1.0 and 1.1 with "+key+".tls.allow_legacy: true")
		})
	}
}

// No test server has a plugin for LDAP or PAM, so a stand-in without TLS asks for the password as those do.
func TestPasswordIsNotSentInClearText(t *testing.T) {
	t.Parallel()
	greeting := []byte("....\x0a8.4.2\x00\x01\x00\x00\x0012345678\x00")
	greeting = binary.LittleEndian.AppendUint16(greeting, uint16(mysql.CLIENT_PROTOCOL_41|mysql.CLIENT_SECURE_CONNECTION))
	greeting = append(greeting, make([]byte, 29)...) // other flags, and the rest of the challenge
	seen := new(lockedbuf.Buffer)
	s := newSetup(t, nil)
	s.user, s.password = "ldap", secret
	s.address = listenWith(t, func(raw net.Conn) {
		c := packet.NewTLSConn(raw) // unbuffered
		_ = c.WritePacket(slices.Clone(greeting))
		_, _ = c.ReadPacket()
		_ = c.WritePacket([]byte("....\xfe" + mysql.AUTH_CLEAR_PASSWORD + "\x00"))
		answer, _ := c.ReadPacket()
		_, _ = seen.Write(answer)
		_ = c.WritePacket([]byte("....\xff\x15\x04#28000Access denied")) // error 1045
	})
	checkSays(t, s.text(), 1, "[SOURCE_TLS]", "asks for the password in clear text", "enable TLS on the server")
	if seen.String() != "" {
		t.Errorf("the server got %q", seen)
	}
	checkSays(t, s.withTLS("false"), 1, "[SOURCE_LOGIN_FAILED]") // the stand-in has judged the password
	if !strings.Contains(seen.String(), secret) {
		t.Error("tls: false does not send the password to a loopback address")
	}
}
