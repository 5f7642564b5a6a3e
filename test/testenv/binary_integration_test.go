//go:build integration

package testenv

import (
	"debug/buildinfo"
	"runtime/debug"
	"slices"
	"testing"
)

// This package's own tests have the race detector, and therefore cgo.
func TestBinaryIsBuiltWithoutCgo(t *testing.T) {
	build, err := buildinfo.ReadFile(Binary(t))
	if err != nil {
		t.Fatal(err)
	}
	if !slices.Contains(build.Settings, debug.BuildSetting{Key: "CGO_ENABLED", Value: "0"}) {
		t.Errorf("the binary was built with %v", build.Settings)
	}
}
