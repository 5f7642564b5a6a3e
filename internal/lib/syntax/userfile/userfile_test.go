package userfile

import (
	"crypto/rand"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/binlogmq/binlogmq/internal/lib/errcode"
)

func TestReadAcceptsExactlyTheLimit(t *testing.T) {
	path := filepath.Join(t.TempDir(), "input")
	if err := os.WriteFile(path, []byte("12345"), 0o600); err != nil {
		t.Fatal(err)
	}
	if data, err := Read(path, 5); err != nil || string(data) != "12345" {
		t.Errorf("at the limit: got %q, %v", data, err)
	}
	_, err := Read(path, 4)
	if errcode.Of(err) != errcode.ConfigFileTooLarge || !strings.Contains(err.Error(), path+" is larger than the limit of 4 bytes") {
		t.Errorf("above the limit: got %v", err)
	}
}

func TestEndlessStreamIsRefused(t *testing.T) {
	_, err := ReadFrom(rand.Reader, "standard input", 1<<20)
	if errcode.Of(err) != errcode.ConfigFileTooLarge || !strings.Contains(err.Error(), "standard input is larger than the limit of 1 MiB") {
		t.Errorf("got %v", err)
	}
}

func TestMissingFileLeavesTheCodeToTheCaller(t *testing.T) {
	_, err := Read(filepath.Join(t.TempDir(), "missing"), 1)
	if !errors.Is(err, fs.ErrNotExist) || errcode.Of(err) != "" {
		t.Errorf("got %v", err)
	}
}

func TestCheckValuesCountsEveryNotation(t *testing.T) {
	for _, value := range []string{"a,", "- ", "-\n", "a: ", "? ", "[", "{", "\r\n\r\n", "!!"} {
		if err := CheckValues("input", strings.Repeat(value, maxValues/2)); err != nil {
			t.Errorf("%q below the limit: %v", value, err)
		}
		if err := CheckValues("input", strings.Repeat(value, maxValues+1)); errcode.Of(err) != errcode.ConfigFileTooLarge {
			t.Errorf("%q above the limit: got %v", value, err)
		}
	}
}
