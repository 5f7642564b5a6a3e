package file

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/meta"
)

var (
	_ meta.Documents = (*Store)(nil)
	_ meta.Discarder = (*Store)(nil)
)

// documentName returns the file of a document. Its ending differs from that of cursors.
func documentName(destination, name string) (string, error) {
	if err := (meta.Identity{Destination: destination, Client: name}).Validate(); err != nil {
		return "", err
	}
	file := meta.Escape(destination) + "@" + name + documentSuffix
	if len(file) > maxFileName {
		return "", fmt.Errorf("pipeline %s: its name is too long for a file name", destination)
	}
	return file, nil
}

func (s records) LoadDocument(_ context.Context, destination, name string) ([]byte, error) {
	base, err := documentName(destination, name)
	if err != nil {
		return nil, err
	}
	path := filepath.Join(s.dir, base)
	data, err := readFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("%s of %s: %w", name, destination, meta.ErrNotFound)
	}
	if err != nil {
		return nil, errcode.StateAccess.Errorf("%s of %s: %w", name, destination, err)
	}
	doc, err := meta.DecodeDocument(destination, name, data)
	if err != nil {
		return nil, errcode.StateCorrupt.Errorf("file %s is %w: %w", path, meta.ErrDamaged, err)
	}
	return doc, nil
}

func (s records) SaveDocument(_ context.Context, destination, name string, data []byte) error {
	if data == nil {
		if err := s.DiscardDocument(destination, name); err != nil {
			return err
		}
		if err := s.syncDir(); err != nil {
			return errcode.StateAccess.Errorf("%s of %s not deleted: %w", name, destination, err)
		}
		return nil
	}
	if s.readOnly {
		return errReadOnly
	}
	base, err := documentName(destination, name)
	if err != nil {
		return err
	}
	out, err := meta.EncodeDocument(destination, name, data)
	if err == nil {
		err = s.replace(filepath.Join(s.dir, base), filepath.Join(s.dir, "."+base+".tmp"), out)
	}
	if err != nil {
		return fmt.Errorf("%s of %s not saved: %w", name, destination, err)
	}
	return nil
}

// DiscardDocument implements meta.Discarder.
func (s *Store) DiscardDocument(destination, name string) error {
	if s.readOnly {
		return errReadOnly
	}
	base, err := documentName(destination, name)
	if err != nil {
		return err
	}
	err = os.Remove(filepath.Join(s.dir, base))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return errcode.StateAccess.Errorf("%s of %s not deleted: %w", name, destination, err)
	}
	return nil
}

// SaveBinaryDocument implements meta.BinaryDocuments.
func (s *Store) SaveBinaryDocument(_ context.Context, destination, name string, data []byte) error {
	if s.readOnly {
		return errReadOnly
	}
	base, err := documentName(destination, name)
	if err != nil {
		return err
	}
	header, err := meta.BinaryHeader(destination, name, data)
	if err == nil {
		err = s.replace(filepath.Join(s.dir, base), filepath.Join(s.dir, "."+base+".tmp"), header, data)
	}
	if err != nil {
		return fmt.Errorf("%s of %s not saved: %w", name, destination, err)
	}
	return nil
}
