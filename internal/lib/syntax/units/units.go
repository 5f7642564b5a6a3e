// Package units parses sizes, durations, times and time zones as people write
// them. Errors never repeat the input, which could be a misplaced secret.
package units

import (
	"errors"
	"math/big"
	"regexp"
	"strings"
	"time"
)

var sizeForm = regexp.MustCompile(`^\+?(\d{1,30}(?:_\d{3}){0,6}(?:\.\d{1,30})?)\s*(?:([kmgt])i?)?b?$`)

// ParseSize parses a positive number of bytes. K, KB, Ki and KiB all mean 1024
// bytes, and likewise for M, G and T.
func ParseSize(text string) (int64, error) {
	m := sizeForm.FindStringSubmatch(strings.ToLower(strings.TrimSpace(text)))
	if m == nil || m[2] == "" && strings.Contains(m[1], ".") {
		return 0, errors.New("expected a size such as 65536, 16MB or 1.5GiB")
	}
	unit := int64(1)
	if m[2] != "" {
		unit <<= 10 * (1 + strings.Index("kmgt", m[2]))
	}
	size := scale(strings.ReplaceAll(m[1], "_", ""), unit)
	if !size.IsInt64() {
		return 0, errors.New("the size is too large")
	}
	if size.Sign() == 0 {
		return 0, errors.New("must be positive; omit the key to use the default")
	}
	return size.Int64(), nil
}

// scale multiplies a valid decimal number by unit and rounds down.
func scale(decimal string, unit int64) *big.Int {
	r, _ := new(big.Rat).SetString(decimal)
	r.Mul(r, big.NewRat(unit, 1))
	return new(big.Int).Quo(r.Num(), r.Denom())
}

var durationTerm = regexp.MustCompile(`^(\d{1,30}(?:\.\d{1,30})?)\s*([A-Za-z]+)\s*`)

// ParseDuration extends time.ParseDuration with days, weeks, spaces, upper case
// and unit names such as "min" and "seconds".
func ParseDuration(text string) (time.Duration, error) {
	text = strings.TrimSpace(text)
	if d, err := time.ParseDuration(text); err == nil {
		return d, nil
	}
	rest, negative := strings.CutPrefix(text, "-")
	total := new(big.Int)
	for {
		m := durationTerm.FindStringSubmatch(rest)
		if m == nil || durationUnit(m[2]) == 0 {
			return 0, errors.New("expected a duration with a unit, such as 500ms, 10s, 1h30m or 7d")
		}
		if m[2] == "M" {
			return 0, errors.New("the unit M could mean minutes or months; write m for minutes or d for days")
		}
		total.Add(total, scale(m[1], int64(durationUnit(m[2]))))
		if rest = rest[len(m[0]):]; rest == "" {
			break
		}
	}
	if !total.IsInt64() {
		return 0, errors.New("the duration is too long")
	}
	if negative {
		total.Neg(total)
	}
	return time.Duration(total.Int64()), nil
}

func durationUnit(name string) time.Duration {
	switch strings.ToLower(name) {
	case "ms", "msec", "millis", "millisecond", "milliseconds":
		return time.Millisecond
	case "s", "sec", "secs", "second", "seconds":
		return time.Second
	case "m", "min", "mins", "minute", "minutes":
		return time.Minute
	case "h", "hr", "hrs", "hour", "hours":
		return time.Hour
	case "d", "day", "days":
		return 24 * time.Hour
	case "w", "week", "weeks":
		return 7 * 24 * time.Hour
	}
	return 0
}
