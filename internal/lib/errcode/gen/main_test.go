package main

import (
	"os"
	"testing"
)

func TestEveryErrorIsDocumented(t *testing.T) {
	page, err := os.ReadFile("../../../../docs/errors.md")
	if err != nil || string(page) != reference() {
		t.Errorf("docs/errors.md is outdated (%v); run: go generate ./internal/lib/errcode", err)
	}
}
