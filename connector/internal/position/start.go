package position

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/binlogmq/binlogmq/event"
)

// Start says where to begin reading.
type Start struct {
	kind   startKind
	gtids  event.GTIDSet
	file   string
	offset uint64
	time   time.Time
}

type startKind uint8

const (
	startLatest startKind = iota
	startEarliest
	startGTIDs
	startFile
	startTime
)

// Latest returns the Start at the end of the binlog.
func Latest() Start { return Start{kind: startLatest} }

// Earliest returns the Start at the beginning of the binlog.
func Earliest() Start { return Start{kind: startEarliest} }

// IsLatest reports whether s is the end of the binlog.
func (s Start) IsLatest() bool { return s.kind == startLatest }

// ParseStart parses earliest, latest, gtid:SET, FILE:OFFSET or an RFC 3339 time.
func ParseStart(text string) (Start, error) {
	switch text {
	case "latest":
		return Start{kind: startLatest}, nil
	case "earliest":
		return Start{kind: startEarliest}, nil
	}
	if set, ok := strings.CutPrefix(text, "gtid:"); ok {
		g, err := event.ParseGTIDSet(set)
		if err != nil {
			return Start{}, fmt.Errorf("start: %w", err)
		}
		if g.IsEmpty() || g.IsMySQL() && g.IsMariaDB() {
			return Start{}, fmt.Errorf("start: %q is not a MySQL or MariaDB GTID set", text)
		}
		return Start{kind: startGTIDs, gtids: g}, nil
	}
	if t, err := time.Parse(time.RFC3339Nano, text); err == nil {
		return Start{kind: startTime, time: t}, nil
	}
	file, offset, _ := strings.CutLast(text, ":")
	base, number, _ := strings.CutLast(file, ".")
	numbered := base != "" && number != "" && strings.Trim(number, "0123456789") == ""
	if n, err := strconv.ParseUint(offset, 10, 64); err == nil && n >= 4 && numbered {
		return Start{kind: startFile, file: file, offset: n}, nil
	}
	return Start{}, fmt.Errorf("start: invalid value %q; use earliest, latest, gtid:SET, FILE:OFFSET, or a time like 2026-01-31T12:00:00Z", text)
}
