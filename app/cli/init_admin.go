package cli

import (
	"crypto/rand"
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/internal/lib/auth/credential"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
)

// adminOff is the value of init's --admin that writes no listener.
const adminOff = "off"

// Default admin ports are below the range of outgoing connections, which could
// take the port while binlogmq is stopped.
const firstAdminPort, adminPorts = 20000, 10000

// defaultListener returns a loopback address for the configuration at the
// absolute path. The search starts at a hash of the path, because the port of
// another configuration also looks free while that one is not running.
func defaultListener(path string) (string, error) {
	if previous := loopbackListener(path); previous != "" {
		return previous, nil // a running process stays reachable after --force
	}
	start := int(crc32.ChecksumIEEE([]byte(path)) % adminPorts)
	var err error
	for i := range adminPorts {
		address := "127.0.0.1:" + strconv.Itoa(firstAdminPort+(start+i)%adminPorts)
		var l net.Listener
		if l, err = net.Listen("tcp", address); err == nil {
			return address, l.Close()
		}
	}
	return "", errcode.Errorf("found no free port for the admin listener: %w", err).WithFix("pass --admin HOST:PORT, or --admin off")
}

// loopbackListener returns the loopback listener of an existing configuration, or "".
func loopbackListener(path string) string {
	if info, err := os.Lstat(path); err != nil || !info.Mode().IsRegular() {
		return ""
	}
	cfg, err := config.LoadWithoutSecrets(path)
	if err != nil || !strings.HasPrefix(cfg.Admin.Listen, "127.0.0.1:") {
		return ""
	}
	return cfg.Admin.Listen
}

// tokenPath returns the token file of a configuration: shop.admin-token for shop.yaml.
func tokenPath(configPath string) string {
	return strings.TrimSuffix(strings.TrimSuffix(configPath, ".yaml"), ".yml") + ".admin-token"
}

// ensureToken creates a private file with a random token. It keeps an existing
// token, which a running process and its clients may use.
func ensureToken(path string) (created bool, err error) {
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		return false, err
	}
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if errors.Is(err, fs.ErrExist) {
		return false, checkExistingToken(path)
	} else if err != nil {
		return false, err
	}
	_, err = fmt.Fprintln(f, rand.Text())
	if err = errors.Join(err, f.Close()); err != nil {
		return false, errors.Join(err, os.Remove(path))
	}
	return true, nil
}

func checkExistingToken(path string) error {
	if info, err := os.Stat(path); err != nil || !info.Mode().IsRegular() || info.Mode().Perm()&0o077 != 0 {
		return errcode.CLIFileExists.Errorf("%s exists, but is not a private file", path).WithFix("delete it to get a new token, or keep it with chmod 600")
	}
	_, err := credential.ReadFile("admin.token_file", path)
	return err
}
