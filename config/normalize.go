package config

import (
	"cmp"
	"errors"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/binlogmq/binlogmq/internal/lib/syntax/units"
	"github.com/binlogmq/binlogmq/internal/lib/tablefilter"
)

// normalize rewrites alternative spellings to their canonical form. Saved
// output settings contain these values, so a spelling must not change them.
func (r *report) normalize(c *Config) {
	if strings.EqualFold(c.Log.Level, "warning") {
		c.Log.Level = "warn"
	}
	r.normalizeEnums("", reflect.ValueOf(c), nil)
	c.Admin.normalize()
	if z := c.Meta.ZooKeeper; z != nil {
		z.Servers = normalizeAddresses(z.Servers, "2181")
	}
	if m := c.Meta.MySQL; m != nil {
		r.normalizeMetaMySQL("meta.mysql", m)
	}
	if k := c.Canal; k != nil {
		k.Listen = withPort(k.Listen, "11111")
		k.Advertise = withPort(k.Advertise, k.Listen[strings.LastIndexByte(k.Listen, ':')+1:])
		if on, err := parseBool(k.ZooKeeperRoot); err == nil && !on {
			k.ZooKeeperRoot = "off"
		}
		r.normalizeZone("canal.time_zone", &k.TimeZone)
	}
	names := defaultNames{byDestination: map[string]string{}}
	for i := range c.Destinations {
		d, key := &c.Destinations[i], indexKey("destinations", i)
		r.checkTableLists(key, d)
		database := ""
		namesNoTables := tablefilter.Implicit(d.Tables)
		r.normalizeLogin(key+".source", &d.Source, func(urlKey, named string) {
			database = cmp.Or(database, named)
			r.captureDatabase(urlKey, named, d)
		})
		if d.Name == "" {
			names.implied = destinationName(database)
		}
		r.defaultName(key, &d.Name, destinationName(database), "pipeline", len(c.Destinations))
		if database != "" && namesNoTables {
			r.noteURLDatabase(d.Name, database)
		}
		names.byDestination[d.Name] = destinationName(database)
		if d.Schema == "history" { // the name of the default
			d.Schema = ""
		}
		if d.Start != "" {
			var err error
			if d.Start, err = ParseStart(d.Start); err != nil {
				r.invalid(key+".start", "%v", err)
			}
		}
		for j := range d.Sinks {
			s := &d.Sinks[j]
			r.defaultName(indexKey(key+".sinks", j), &s.Name, s.Kind(), s.Kind()+" sink", d.sinksOfKind(s.Kind()))
			if s.TimeZone != "" { // see OmitsTimeZone
				r.normalizeZone(indexKey(key+".sinks", j)+".time_zone", &s.TimeZone)
			}
			r.readHashSecrets(indexKey(key+".sinks", j)+".columns", s.Columns)
			if s.Kafka != nil {
				s.Kafka.normalizeBrokers()
			}
			if s.Pulsar != nil {
				s.Pulsar.normalizeURL()
			}
		}
	}
	if r.defaultNames.byDestination == nil { // a resolved configuration has no URLs left
		r.defaultNames = names
	}
}

// normalizeEnums checks and normalizes every field that has an enum tag.
func (r *report) normalizeEnums(key string, v reflect.Value, choices []string) {
	switch v.Kind() {
	case reflect.Pointer:
		r.normalizeEnums(key, v.Elem(), choices)
	case reflect.Slice:
		for i := range v.Len() {
			r.normalizeEnums(indexKey(key, i), v.Index(i), choices)
		}
	case reflect.Struct:
		for field, value := range v.Fields() {
			if field.IsExported() && !value.IsZero() {
				r.normalizeEnums(childKey(key, field.Tag.Get("yaml")), value, splitCommas(field.Tag.Get("enum")))
			}
		}
	case reflect.String:
		if i := slices.IndexFunc(choices, func(c string) bool { return foldName(c) == foldName(v.String()) }); i >= 0 {
			v.SetString(choices[i])
		} else if len(choices) > 0 && strings.HasSuffix(key, "].schema") { // a destination's, which no other setting depends on
			r.refuse(key, "%s is not valid; expected one of: %s", show(v.String()), strings.Join(choices, ", ")).withFix("remove the key")
			v.SetZero()
		} else if len(choices) > 0 {
			r.invalid(key, "%s is not valid; expected one of: %s", show(v.String()), strings.Join(choices, ", "))
		}
	}
}

var nameSeparators = strings.NewReplacer("-", "", "_", "", " ", "")

// foldName removes differences in letter case and word separators.
func foldName(s string) string { return nameSeparators.Replace(strings.ToLower(s)) }

func (r *report) normalizeZone(key string, name *string) {
	if zone, err := units.ParseZone(*name); err != nil {
		r.invalid(key, "%s is not a time zone; %v", show(*name), err)
	} else if zone == time.UTC {
		*name = "UTC"
	}
}

var (
	filePosition = regexp.MustCompile(`^[^:/]+:(\d+)$`)
	bareGTIDSet  = regexp.MustCompile(`^([0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}:)`)
)

// ParseStart checks a value of [Destination.Start] and returns its canonical
// form: earliest, latest, snapshot, gtid:SET, FILE:OFFSET or an RFC 3339 time.
func ParseStart(text string) (string, error) {
	text = strings.TrimSpace(text)
	const gtid = "gtid:"
	switch lower := strings.ToLower(text); {
	case lower == "earliest", lower == "latest", lower == StartSnapshot:
		return lower, nil
	case len(text) > len(gtid) && strings.EqualFold(text[:len(gtid)], gtid):
		return gtid + text[len(gtid):], nil
	case bareGTIDSet.MatchString(lower):
		return gtid + text, nil
	case units.StartsWithDate(text):
		t, err := units.ParseTime(text)
		if err != nil {
			return "", err
		}
		return t.Format(time.RFC3339Nano), nil
	}
	m := filePosition.FindStringSubmatch(text)
	if m == nil {
		return "", errors.New(show(text) + " is not a position; expected earliest, latest, snapshot, gtid:SET, FILE:OFFSET or a time such as 2026-01-31T12:00:00Z")
	}
	if _, err := strconv.ParseUint(m[1], 10, 64); err != nil {
		return "", errors.New("the binlog offset is out of range")
	}
	return text, nil
}
