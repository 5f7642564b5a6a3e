package main

import (
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

var (
	// licenseName matches names such as LICENSE, Licence.md, LICENSE-MIT, vitess_license and COPYING.
	licenseName = regexp.MustCompile(`(?i)(^|[-_.])((un)?licen[cs]es?|copying)($|[-_.])`)
	// noticeName matches the files that accompany a license, but cannot replace it.
	noticeName = regexp.MustCompile(`(?i)(^|[-_.])(notices?|patents|copyright)($|[-_.])`)
	// codeName matches files such as license.go and check_license.sh.
	codeName = regexp.MustCompile(`\.(go|s|c|h|proto|sh|py|js|json|toml|ya?ml)$`)
)

// goLicenseCopy has the same text as GOROOT/LICENSE, which some package managers move elsewhere.
const goLicenseCopy = "src/vendor/golang.org/x/crypto/LICENSE"

// A notice is a file that must be distributed with a module's code.
type notice struct {
	path string // relative to the module's root, with slashes
	text string
}

// notices returns the licenses and notices that cover the linked packages: those in a package's
// directory, and in each parent. It fails if none of them is a license for the whole module.
func (m *module) notices() ([]notice, error) {
	var notices []notice
	for _, dir := range slices.Sorted(maps.Keys(m.dirs)) {
		found, err := m.noticesIn(dir)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", m.name, err)
		}
		notices = append(notices, found...)
	}
	if slices.ContainsFunc(notices, m.isOwnLicense) {
		return notices, nil
	}
	fix := "use a version that has one, or remove the dependency"
	if m.isGo {
		fix = "build with a Go distribution from go.dev"
	}
	return nil, fmt.Errorf("%s has no license file in %s; fix: %s", m.name, m.root, fix)
}

func (m *module) isOwnLicense(n notice) bool {
	if m.isGo && n.path == goLicenseCopy {
		return true
	}
	top, _, _ := strings.Cut(n.path, "/")
	inRoot := top == n.path || strings.EqualFold(top, "licenses")
	return inRoot && licenseName.MatchString(top)
}

// noticesIn returns the notices in one directory, and all files in its subdirectory "licenses".
func (m *module) noticesIn(dir string) ([]notice, error) {
	var notices []notice
	files := os.DirFS(m.root)
	start := filepath.ToSlash(dir)
	err := fs.WalkDir(files, start, func(path string, entry fs.DirEntry, err error) error {
		if err != nil || path == start {
			return err
		}
		name := entry.Name()
		if entry.IsDir() {
			if strings.EqualFold(name, "licenses") {
				return nil
			}
			return fs.SkipDir
		}
		inLicensesDir := filepath.Dir(path) != dir
		wanted := inLicensesDir || licenseName.MatchString(name) || noticeName.MatchString(name)
		if !wanted || codeName.MatchString(name) {
			return nil
		}
		text, err := fs.ReadFile(files, path)
		if strings.TrimSpace(string(text)) != "" {
			notices = append(notices, notice{path, strings.Trim(string(text), "\r\n")})
		}
		return err
	})
	return notices, err
}
