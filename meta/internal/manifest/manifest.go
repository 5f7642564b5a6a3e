// Package manifest defines what a cursor or document holds in place of a value that
// package layered has split into parts.
package manifest

import (
	"bytes"
	"encoding/json"
	"fmt"
)

const (
	version = 1
	prefix  = `{"binlogmq_parts":`
)

// Manifest describes a value: the result of applying each part, and then Patch, to the empty value.
type Manifest struct {
	Version int    `json:"binlogmq_parts"`
	Parts   []Part `json:"parts"`
	Patch   []byte `json:"patch"`
}

// Part names a document that holds a compressed patch.
type Part struct {
	Name   string `json:"name"`
	Digest string `json:"digest"`
}

// Is reports whether data is meant to be a manifest.
func Is(data []byte) bool { return bytes.HasPrefix(data, []byte(prefix)) }

// Encode returns a manifest as compact JSON.
func Encode(parts []Part, patch []byte) []byte {
	data, _ := json.Marshal(Manifest{version, parts, patch}) // plain data
	return data
}

// Parse reverses Encode.
func Parse(data []byte) (m Manifest, err error) {
	if err = json.Unmarshal(data, &m); err == nil && m.Version != version {
		err = fmt.Errorf("version %d of the list of parts is not supported, expected %d", m.Version, version)
	}
	return m, err
}
