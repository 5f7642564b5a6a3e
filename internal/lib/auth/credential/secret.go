// Package credential loads passwords, tokens and certificates when a connection
// needs them, so that they can be rotated without a restart.
package credential

import (
	"context"
	"io"
	"os"
	"strings"

	"github.com/binlogmq/binlogmq/internal/lib/errcode"
)

// maxSecretBytes is far above the size of any token, and catches a wrong path.
const maxSecretBytes = 1 << 20

// Source returns the current value of a secret. It is safe for concurrent use.
type Source = func(context.Context) (string, error)

// From returns a Source that reads file on every call, or returns value if file
// is empty. Errors name key, the file's configuration key.
func From(key, value, file string) Source {
	if file == "" {
		return Static(value)
	}
	return func(context.Context) (string, error) { return ReadFile(key, file) }
}

// Static returns a Source that never changes.
func Static(value string) Source {
	return func(context.Context) (string, error) { return value, nil }
}

// ReadFile returns a file's content without trailing line breaks. An empty file
// is an error, so that a half-written file never disables authentication.
func ReadFile(key, path string) (string, error) {
	var data []byte
	f, err := os.Open(path)
	if err == nil {
		defer f.Close()
		data, err = io.ReadAll(io.LimitReader(f, maxSecretBytes+1))
	}
	if err != nil {
		return "", errcode.ConfigSecretFile.Errorf("cannot read %s: %w", key, err).WithFix("name a file that this user can read")
	}
	secret := strings.TrimRight(strings.TrimPrefix(string(data), "\ufeff"), "\r\n")
	switch {
	case len(data) > maxSecretBytes:
		return "", errcode.ConfigSecretFile.Errorf("%s %s is larger than 1 MiB", key, path).WithFix("name a file that contains only the secret")
	case strings.TrimSpace(secret) == "":
		return "", errcode.ConfigSecretFile.Errorf("%s %s is empty", key, path).WithFix("write the secret to it")
	}
	return secret, nil
}
