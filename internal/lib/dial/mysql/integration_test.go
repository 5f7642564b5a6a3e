//go:build integration

package mysql

import (
	"crypto/tls"
	"fmt"
	"strings"
	"testing"

	"github.com/binlogmq/binlogmq/test/testenv"
)

// The challenge has 20 bytes, and a longer password repeats it.
var passwords = []string{"", "secret", strings.Repeat("a", 19), strings.Repeat("b", 20), strings.Repeat("c0", 16), strings.Repeat("d1", 50), "pä€", "пароль-密码-🔑-pässwört"}

// TestLogins tries each plugin as the server's default, and after a switch from each other one.
func TestLogins(t *testing.T) {
	plugins := []string{"mysql_native_password", "caching_sha2_password", "sha256_password"}
	for _, offered := range testenv.ByTier(plugins[:1], plugins) {
		t.Run("offered "+offered, func(t *testing.T) {
			db := testenv.NewMySQL(t, "mysql", "--default-authentication-plugin="+offered)
			for _, plugin := range plugins {
				tryPasswords(t, db, "WITH "+plugin, nil, &tls.Config{InsecureSkipVerify: true})
			}
		})
	}
	t.Run("mysql84", func(t *testing.T) {
		db := testenv.MySQL(t, "mysql84")
		for _, plugin := range plugins[1:] {
			tryPasswords(t, db, "WITH "+plugin, nil, &tls.Config{InsecureSkipVerify: true})
		}
	})
	t.Run("mariadb", func(t *testing.T) { tryPasswords(t, testenv.MySQL(t, "mariadb"), "", nil) })
}

func tryPasswords(t *testing.T, db *testenv.Server, plugin string, transports ...*tls.Config) {
	root, err := Dialer{User: db.User, Password: db.Password}.Dial(t.Context(), db.Addr)
	if err != nil {
		t.Fatal(err)
	}
	defer root.Close()
	exec := func(statement string) {
		if _, err := root.Execute(statement); err != nil {
			t.Fatal(err)
		}
	}
	exec("SET NAMES utf8mb4")
	for _, transport := range transports {
		for _, password := range passwords {
			exec(fmt.Sprintf("CREATE USER login@'127.0.0.1' IDENTIFIED %s BY '%s'", plugin, password))
			name := fmt.Sprintf("%s, password %q, TLS %v", plugin, password, transport != nil)
			for _, cache := range []string{"cold", "warm"} {
				conn, err := Dialer{User: "login", Password: password, TLS: transport, DisableTLS: transport == nil}.Dial(t.Context(), db.Addr)
				if err != nil {
					t.Errorf("%s, %s cache: %v", name, cache, err)
					continue
				}
				_ = conn.Close()
			}
			if _, err := (Dialer{User: "login", Password: password + "x", TLS: transport, DisableTLS: transport == nil}).Dial(t.Context(), db.Addr); err == nil {
				t.Errorf("%s: a wrong password was accepted", name)
			}
			exec("DROP USER login@'127.0.0.1'")
		}
	}
}
