package config

import (
	"errors"
	"fmt"
	"log/slog"
	"time"

	"gopkg.in/yaml.v3"

	"github.com/binlogmq/binlogmq/internal/lib/syntax/units"
)

// Duration is a length of time such as 500ms, 1h30m or 7d. The zero value
// selects the default; -1 stands for an explicit zero.
type Duration time.Duration

// UnmarshalYAML reads a duration, which must not be negative.
func (d *Duration) UnmarshalYAML(n *yaml.Node) error {
	v, err := units.ParseDuration(n.Value)
	switch {
	case err != nil:
		return err
	case v < 0:
		return errors.New("must not be negative")
	case v == 0:
		v = -1
	}
	*d = Duration(v)
	return nil
}

// Value returns the duration; an explicit zero is zero.
func (d Duration) Value() time.Duration { return max(0, time.Duration(d)) }

// Bytes is a size such as 65536, 16MB or 1.5GiB. All units are powers of 1024.
type Bytes int64

// UnmarshalYAML reads a size, which must be positive.
func (b *Bytes) UnmarshalYAML(n *yaml.Node) error {
	v, err := units.ParseSize(n.Value)
	if err == nil {
		*b = Bytes(v)
	}
	return err
}

// Strings is a list that may also be written as a single value.
type Strings []string

// UnmarshalYAML reads one string or a list of them.
func (l *Strings) UnmarshalYAML(n *yaml.Node) error {
	if n.Kind == yaml.ScalarNode {
		*l = Strings{n.Value}
		return nil
	}
	return n.Decode((*[]string)(l))
}

// Secret is a string that formats, marshals and logs as "***".
type Secret string

const hidden = "***"

// String hides the value.
func (Secret) String() string { return hidden }

// GoString hides the value.
func (Secret) GoString() string { return hidden }

// Format hides the value, whatever the verb.
func (Secret) Format(f fmt.State, _ rune) { fmt.Fprint(f, hidden) }

// LogValue hides the value.
func (Secret) LogValue() slog.Value { return slog.StringValue(hidden) }

// MarshalYAML hides the value.
func (Secret) MarshalYAML() (any, error) { return hidden, nil }

// MarshalText hides the value.
func (Secret) MarshalText() ([]byte, error) { return []byte(hidden), nil }

// Reveal returns the value.
func (s Secret) Reveal() string { return string(s) }
