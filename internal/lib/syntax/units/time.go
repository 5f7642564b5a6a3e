package units

import (
	"cmp"
	"errors"
	"regexp"
	"strconv"
	"strings"
	"time"
)

var (
	dateForm   = regexp.MustCompile(`^\d{4}-\d\d-\d\d($|[Tt\s]+\d)`)
	timeForm   = regexp.MustCompile(`^(\d{4}-\d\d-\d\d)(?:[Tt\s]+(\d\d?:\d\d)(:\d\d(?:[.,]\d+)?)?)?\s*(\S*)$`)
	offsetForm = regexp.MustCompile(`^(?:UTC|GMT)?([+-])(0?\d|1[0-4])(?::?([0-5]\d))?$`)
)

// StartsWithDate reports whether text is meant as a time.
func StartsWithDate(text string) bool { return dateForm.MatchString(text) }

// ParseTime parses an RFC 3339 time. It allows spaces between the parts and
// omitted seconds. A time without a UTC offset is ambiguous and is rejected.
func ParseTime(text string) (time.Time, error) {
	if t, err := time.Parse(time.RFC3339, text); err == nil {
		return t, nil
	}
	invalid := errors.New("expected a time such as 2026-01-31T12:00:00Z")
	m := timeForm.FindStringSubmatch(text)
	if m == nil {
		return time.Time{}, invalid
	}
	zone := fixedZone(m[4])
	if zone == nil {
		return time.Time{}, errors.New("the time has no time zone offset; write, for example, 2026-01-31 12:00:00Z or 2026-01-31 12:00:00+01:00")
	}
	t, err := time.ParseInLocation(time.DateTime, m[1]+" "+cmp.Or(m[2], "00:00")+cmp.Or(m[3], ":00"), zone)
	if err != nil {
		return time.Time{}, invalid
	}
	return t, nil
}

// ParseZone parses an IANA time zone name or an offset such as +08:00. It
// rejects Local, which would make the output depend on the host.
func ParseZone(name string) (*time.Location, error) {
	if zone, err := time.LoadLocation(name); err == nil && name != "Local" {
		return zone, nil
	}
	if zone := fixedZone(name); zone != nil {
		return zone, nil
	}
	return nil, errors.New("expected UTC, an offset such as +08:00, or an IANA name such as Europe/Berlin")
}

func fixedZone(name string) *time.Location {
	name = strings.ToUpper(name)
	if name == "Z" || name == "UTC" || name == "GMT" {
		return time.UTC
	}
	m := offsetForm.FindStringSubmatch(name)
	if m == nil {
		return nil
	}
	hours, _ := strconv.Atoi(m[1] + m[2])
	minutes, _ := strconv.Atoi(m[1] + cmp.Or(m[3], "0"))
	if hours == 0 && minutes == 0 {
		return time.UTC
	}
	return time.FixedZone(name, hours*3600+minutes*60)
}
