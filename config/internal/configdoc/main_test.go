package main

import (
	"bytes"
	"os"
	"testing"
)

func TestGeneratedFilesAreCurrent(t *testing.T) {
	files, err := generate()
	if err != nil {
		t.Fatal(err)
	}
	for name, want := range files {
		if got, err := os.ReadFile("../../../" + name); err != nil || !bytes.Equal(got, want) {
			t.Errorf("%s is out of date (read error: %v); run: go generate ./config", name, err)
		}
	}
}
