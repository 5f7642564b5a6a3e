package connector

import (
	"context"
	"fmt"
	"time"

	"github.com/binlogmq/binlogmq/connector/internal/tableread"
)

// Zone is the time zone in which the source shows TIMESTAMP values to a new session.
type Zone struct {
	Name          string        // as in time_zone, so it may be an offset or SYSTEM
	Offset        time.Duration // from UTC, now
	ChangesClocks bool
}

// IsUTC reports whether the zone shows TIMESTAMP values as they are stored, all year.
func (z Zone) IsUTC() bool { return z.Offset == 0 && !z.ChangesClocks }

// Zone returns the source's time zone.
func (c *Connector) Zone(ctx context.Context) (Zone, error) {
	if c.servers.SawUTC() { // sinks that start together then need no connections of their own
		return Zone{Name: "UTC"}, nil
	}
	s, _, err := c.servers.Connect(ctx)
	if err != nil {
		return Zone{}, err
	}
	defer s.Close()
	offsetIn := func(months int) string {
		return fmt.Sprintf("TIMESTAMPDIFF(MINUTE, NOW() + INTERVAL %[1]d MONTH, CONVERT_TZ(NOW() + INTERVAL %[1]d MONTH, '+00:00', %s))", months, tableread.Literal(s.TimeZone))
	}
	// The session is in UTC. Adding a day's minutes keeps the number positive.
	const day = 24 * 60
	r, err := s.Query(ctx, fmt.Sprintf("SELECT %[1]s + %[2]d, %[1]s <> %[3]s OR %[1]s <> %[4]s", offsetIn(0), day, offsetIn(4), offsetIn(8)))
	if err != nil {
		return Zone{}, err
	}
	return Zone{Name: s.TimeZone, Offset: time.Duration(int64(r.Number(0, 0))-day) * time.Minute, ChangesClocks: r.Number(0, 1) == 1}, nil
}
