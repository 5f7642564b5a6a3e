package config

import (
	"reflect"
	"strconv"
	"strings"
	"time"
)

// AutoRepair makes a sink compare its topics with their tables, and repair them.
type AutoRepair struct {
	// The time from a drift event to the comparison of its table.
	Delay *Duration `yaml:"delay" default:"30s"`
	// The interval between comparisons of all tables. `0` disables them.
	Every *Duration `yaml:"every" default:"24h"`
	// The most keys of a table to delete in 24 hours, as a percentage or a number. 100 are always allowed.
	MaxDeletes string `yaml:"max_deletes" default:"10%"`
	// The share of the time in which comparisons may run.
	Load string `yaml:"load" default:"10%"`
	// The most [temporary disk space](../guide/mirrors.md#cost) for comparisons and indexes.
	TempBytes Bytes `yaml:"temp_bytes" default:"8GiB"`
	// Also republish rows whose values or columns an `ALTER TABLE` has changed.
	// Default: `false`; true with `mirror`.
	AfterAlter bool `yaml:"after_alter"`
	// For the keys of a [dropped or renamed table](../guide/mirrors.md#dropped-tables): `ask` for approval, or `keep`
	// them.
	// Default: `ask`.
	OnDrop string `yaml:"on_drop" enum:"ask,keep"` // "" means ask
}

// minAllowedDeletes is the number of keys that MaxDeletes always allows.
const minAllowedDeletes = 100

// DefaultAutoRepair returns the settings of auto_repair: true.
func DefaultAutoRepair() *AutoRepair {
	a := new(AutoRepair)
	setDeclaredDefaults(reflect.ValueOf(a))
	return a
}

// AllowedDeletes returns how many of a table's keys may be deleted in 24 hours.
func (a *AutoRepair) AllowedDeletes(keys int64) int64 {
	n, _ := strconv.ParseInt(a.MaxDeletes, 10, 64)
	if share, ok := parsePercent(a.MaxDeletes); ok {
		n = int64(share * float64(keys))
	}
	return max(n, minAllowedDeletes)
}

// LoadShare returns the share of the time in which comparisons may run.
func (a *AutoRepair) LoadShare() float64 {
	share, _ := parsePercent(a.Load)
	return share
}

func parsePercent(text string) (share float64, ok bool) {
	number, found := strings.CutSuffix(strings.TrimSpace(text), "%")
	percent, err := strconv.ParseFloat(strings.TrimSpace(number), 64)
	return percent / 100, found && err == nil && percent >= 0 && percent <= 100
}

func (r *report) checkAutoRepair(key string, a *AutoRepair) {
	_, isShare := parsePercent(a.MaxDeletes)
	_, err := strconv.ParseUint(a.MaxDeletes, 10, 63)
	r.require(isShare || err == nil, key+".max_deletes", "%q is not valid; expected a percentage up to 100%%, such as 10%%, or a number of keys", a.MaxDeletes)
	share, isShare := parsePercent(a.Load)
	r.require(isShare && share >= 0.01, key+".load", "%q is not valid; expected a percentage from 1%% to 100%%", a.Load)
	r.require(a.Every.Value() == 0 || a.Every.Value() >= time.Second, key+".every", "must be at least 1s, or 0 for no regular comparisons")
	r.require(a.TempBytes >= 1<<20, key+".temp_bytes", "must be at least 1MiB")
}
