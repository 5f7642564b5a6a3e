package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
)

// A platform is a value of GOOS and one of GOARCH.
type platform struct{ os, arch string }

// platforms are the targets in .goreleaser.yaml. Each can link other modules.
var platforms = []platform{{"linux", "amd64"}, {"linux", "arm64"}, {"darwin", "amd64"}, {"darwin", "arm64"}}

// A module is a Go module that the binary links, or Go itself.
type module struct {
	name string // with the version
	root string
	isGo bool
	// dirs holds the directories of its linked packages and embedded files, and their parents.
	// They are relative to root.
	dirs map[string]bool
}

// listedPackage is a package in the output of go list.
type listedPackage struct {
	Dir        string
	EmbedFiles []string
	Standard   bool
	Module     *listedModule
}

type listedModule struct {
	Path, Version, Dir string
	Main               bool
	Replace            *listedModule
}

func (m *listedModule) name() string {
	name := strings.TrimSpace(m.Path + " " + m.Version)
	if m.Replace != nil {
		return name + " => " + m.Replace.name()
	}
	return name
}

// linkedModules returns the third-party modules that the program links on any platform, sorted by name.
func linkedModules() ([]*module, error) {
	toolchain, err := goModule()
	if err != nil {
		return nil, err
	}
	byName := map[string]*module{toolchain.name: toolchain}
	for _, target := range platforms {
		packages, err := listPackages(target)
		if err != nil {
			return nil, err
		}
		for _, p := range packages {
			owner := toolchain
			if !p.Standard {
				if p.Module.Main {
					continue
				}
				name := p.Module.name()
				if byName[name] == nil {
					byName[name] = &module{name: name, root: p.Module.Dir, dirs: map[string]bool{}}
				}
				owner = byName[name]
			}
			if err := owner.add(p); err != nil {
				return nil, err
			}
		}
	}
	byModuleName := func(a, b *module) int { return strings.Compare(a.name, b.name) }
	return slices.SortedFunc(maps.Values(byName), byModuleName), nil
}

func (m *module) add(p listedPackage) error {
	packageDir, err := filepath.Rel(m.root, p.Dir)
	if err != nil {
		return err
	}
	dirs := []string{packageDir}
	for _, file := range p.EmbedFiles {
		dirs = append(dirs, filepath.Join(packageDir, filepath.Dir(file)))
	}
	for _, dir := range dirs {
		for ; !m.dirs[dir]; dir = filepath.Dir(dir) {
			m.dirs[dir] = true
		}
	}
	return nil
}

// goModule returns the runtime and standard library of the toolchain that builds the program.
func goModule() (*module, error) {
	out, err := goCommand(nil, "env", "-json", "GOROOT", "GOVERSION")
	if err != nil {
		return nil, err
	}
	var env struct{ GOROOT, GOVERSION string }
	if err := json.Unmarshal(out, &env); err != nil {
		return nil, fmt.Errorf("reading the output of go env: %w", err)
	}
	name := "Go " + strings.TrimPrefix(env.GOVERSION, "go")
	return &module{name: name, root: env.GOROOT, isGo: true, dirs: map[string]bool{}}, nil
}

func listPackages(target platform) ([]listedPackage, error) {
	env := []string{"CGO_ENABLED=0", "GOOS=" + target.os, "GOARCH=" + target.arch}
	// With a vendor directory, go list would not report where the modules are.
	out, err := goCommand(env, "list", "-mod=readonly", "-deps", "-json=Dir,EmbedFiles,Standard,Module", program)
	if err != nil {
		return nil, err
	}
	var packages []listedPackage
	for decoder := json.NewDecoder(bytes.NewReader(out)); decoder.More(); {
		var p listedPackage
		if err := decoder.Decode(&p); err != nil {
			return nil, fmt.Errorf("reading the output of go list: %w", err)
		}
		packages = append(packages, p)
	}
	return packages, nil
}

func goCommand(env []string, args ...string) ([]byte, error) {
	var stderr bytes.Buffer
	cmd := exec.Command("go", args...)
	cmd.Env = append(os.Environ(), env...)
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("go %s: %w\n%s", strings.Join(args, " "), err, &stderr)
	}
	return out, nil
}
