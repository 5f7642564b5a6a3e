package meta

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"

	"github.com/binlogmq/binlogmq/meta/internal/manifest"
)

// SchemaHistory is the name of the document with a destination's table
// definitions.
const SchemaHistory = "schema"

// Documents stores the JSON documents of destinations. It is safe for
// concurrent use. Saves of one document must not overlap, and need the
// destination's [Lease].
type Documents interface {
	// LoadDocument returns the document, or an error that wraps ErrNotFound or
	// ErrDamaged.
	LoadDocument(ctx context.Context, destination, name string) ([]byte, error)

	// SaveDocument replaces the document atomically and durably. Nil data
	// deletes it.
	SaveDocument(ctx context.Context, destination, name string, data []byte) error
}

// Discarder is implemented by stores that can delete faster than [Documents.SaveDocument].
type Discarder interface {
	// DiscardDocument deletes a document that is not saved in parts. A crash may bring
	// it back until the next save.
	DiscardDocument(destination, name string) error
}

// ErrTooLarge means that a document exceeds the store's limit. The previous
// version is intact.
var ErrTooLarge = errors.New("too large")

// Formats of the envelope. See also binaryVersion.
const (
	documentVersion = 1
	manifestVersion = 3 // the document lists the parts of its content
)

type documentEnvelope struct {
	Version     int             `json:"binlogmq_document"`
	Destination string          `json:"destination"`
	Name        string          `json:"name"`
	Checksum    string          `json:"checksum"`
	Document    json.RawMessage `json:"document"`
}

// EncodeDocument writes a document as stores keep it, with a version and a checksum, at most MaxRecord bytes.
func EncodeDocument(destination, name string, data []byte) ([]byte, error) {
	if err := validDestination(destination); err != nil {
		return nil, err
	}
	var compact bytes.Buffer
	if err := json.Compact(&compact, data); err != nil {
		return nil, fmt.Errorf("document %s: %w", name, err)
	}
	version := documentVersion
	if manifest.Is(data) {
		version = manifestVersion
	}
	out, err := json.Marshal(documentEnvelope{version, destination, name, checksum(compact.Bytes()), compact.Bytes()})
	if err == nil && len(out) >= MaxRecord {
		err = fmt.Errorf("document %s takes %d bytes, %d are allowed: %w", name, len(out), MaxRecord, ErrTooLarge)
	}
	return append(out, '\n'), err
}

// DecodeDocument reverses EncodeDocument and verifies the checksum,
// destination and name.
func DecodeDocument(destination, name string, data []byte) ([]byte, error) {
	if bytes.HasPrefix(data, []byte(binaryPrefix)) {
		return decodeBinary(destination, name, data)
	}
	var env documentEnvelope
	if err := unmarshal(data, &env); err != nil {
		return nil, err
	}
	switch {
	case env.Version != documentVersion && env.Version != manifestVersion:
		return nil, fmt.Errorf("format version %d is not supported, expected %d or %d", env.Version, documentVersion, manifestVersion)
	case env.Destination != destination || env.Name != name:
		return nil, fmt.Errorf("the contents belong to document %q of pipeline %q", env.Name, env.Destination)
	case env.Document == nil:
		return nil, errors.New("empty")
	}
	var compact bytes.Buffer
	if err := json.Compact(&compact, env.Document); err != nil {
		return nil, err
	}
	if sum := checksum(compact.Bytes()); sum != env.Checksum {
		return nil, fmt.Errorf("checksum %.32q, computed %s", env.Checksum, sum)
	}
	return compact.Bytes(), nil
}
