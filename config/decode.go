package config

import (
	"fmt"
	"reflect"
	"strings"

	"gopkg.in/yaml.v3"

	"github.com/binlogmq/binlogmq/internal/lib/configkey"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
)

const (
	aliasBudget   = 250_000   // values that aliases may add to a file
	sectionCost   = 8         // a section counts as this many values
	maxBudget     = 3_000_000 // values after expansion, whatever the size of the file
	maxListed     = 100_000   // destinations, sinks and rules, which take up to 2 KiB each
	maxMergeDepth = 32
)

var declared = configkey.NewIndex[Config]()

// decoder fills a Config from YAML nodes. Unlike yaml.v3's decoder, it reports
// key paths, continues after an error and keeps values out of its messages.
type decoder struct {
	report
	env          func(string) (string, bool)
	exclamations map[position]bool
	budget       int // negative once decoding is abandoned
	listed       int // sections in lists so far
}

// spend charges the budget and reports whether decoding may continue.
func (d *decoder) spend(n *yaml.Node, cost int) bool {
	if d.budget < 0 {
		return false
	}
	if d.budget -= cost; d.budget < 0 {
		d.problems = []problem{{code: errcode.ConfigTooLarge, line: n.Line,
			text: "aliases expand to too many values", fix: "remove circular references and use fewer nested aliases"}}
	}
	return d.budget >= 0
}

// countListed counts a list of sections and reports whether decoding may continue.
func (d *decoder) countListed(list *yaml.Node) bool {
	if d.listed += len(list.Content); d.listed > maxListed {
		d.budget = -1
		d.problems = []problem{{code: errcode.ConfigTooLarge, line: list.Line,
			text: fmt.Sprintf("more than %d pipelines, sinks and rules", maxListed), fix: "use table patterns, or split the file between deployments"}}
	}
	return d.budget >= 0
}

func (d *decoder) decode(n *yaml.Node, v reflect.Value, key string) {
	n = followAlias(n)
	if !d.spend(n, 1+len(n.Value)/64) {
		return
	}
	switch kind := v.Kind(); {
	case isNull(n):
		d.blank[key] = true
		if kind == reflect.Pointer && v.Type().Elem().Kind() == reflect.Struct {
			v.Set(reflect.New(v.Type().Elem())) // a bare "tls:" is a section with its defaults
		} else if v.Type() == secretType {
			d.warn(key, "secret is empty", `quote a value that starts with # or &; write "" if it is meant to be empty`)
		}
	case kind == reflect.Pointer:
		d.decodePointer(n, v, key)
	case kind == reflect.Struct:
		d.decodeSection(n, v, key)
	case kind == reflect.Slice:
		d.decodeList(n, v, key)
	case kind == reflect.Map:
		d.decodeMap(n, v, key)
	default:
		d.decodeScalar(n, v, key)
	}
}

func (d *decoder) decodePointer(n *yaml.Node, v reflect.Value, key string) {
	p := reflect.New(v.Type().Elem())
	if n.Kind == yaml.ScalarNode && declared.Find(key).Tag.Get("accepts") == "bool" {
		var enabled bool
		if d.decodeScalar(n, reflect.ValueOf(&enabled).Elem(), key); !enabled {
			return
		}
	} else {
		d.decode(n, p.Elem(), key)
	}
	v.Set(p)
}

func (d *decoder) decodeSection(n *yaml.Node, v reflect.Value, key string) {
	if url := v.FieldByName("URL"); url.IsValid() && url.Type() == secretType && n.Kind == yaml.ScalarNode {
		d.decodeScalar(n, url, key) // a MySQL URL can replace its section
		return
	}
	fields := map[string]reflect.Value{}
	disablers := map[string]reflect.Value{} // they distinguish a section written as false from an absent one
	var names []string
	for field, value := range v.Fields() {
		if name := field.Tag.Get("yaml"); name != "" && name != "-" {
			fields[name], names = value, append(names, name)
		} else if name == "-" {
			disablers[field.Tag.Get("diff")] = value
		}
	}
	if n.Kind != yaml.MappingNode {
		d.unreadable(key, `expected "key: value" pairs; valid keys: `+strings.Join(names, ", "))
		return
	}
	afterSecret := false
	for _, e := range d.entries(n, key, 0) {
		field, known := fields[e.name]
		if !known {
			if !strings.HasPrefix(e.name, "x-") {
				d.record(unknownKey(key, v.Type(), e, names, afterSecret))
			}
			continue
		}
		afterSecret = field.Type() == secretType && n.Style&yaml.FlowStyle != 0
		child := childKey(key, e.name)
		if first := d.lines[child]; first != 0 {
			d.lines[child] = e.line
			d.invalid(child, "duplicate key, also on line %d", first).withFix("remove one")
			continue
		}
		d.lines[child] = e.line
		d.decode(e.value, field, child)
		if off := disablers[e.name+".off"]; off.IsValid() && field.IsNil() {
			off.SetBool(true)
		}
	}
}

func (d *decoder) decodeMap(n *yaml.Node, v reflect.Value, key string) {
	if n.Kind != yaml.MappingNode {
		d.unreadable(key, `expected "key: value" pairs`)
		return
	}
	values := reflect.MakeMap(v.Type())
	for _, e := range d.entries(n, key, 0) {
		child := childKey(key, e.name)
		d.lines[child] = e.line
		if values.MapIndex(reflect.ValueOf(e.name)).IsValid() {
			d.warn(child, "duplicate key", "the last value is used; remove the others")
		}
		value := reflect.New(v.Type().Elem()).Elem()
		if isNull(e.value) && value.CanInt() {
			d.unreadable(child, "expected a number")
		}
		d.decode(e.value, value, child)
		values.SetMapIndex(reflect.ValueOf(e.name), value)
	}
	v.Set(values)
}

func (d *decoder) decodeList(n *yaml.Node, v reflect.Value, key string) {
	switch {
	case n.Kind == yaml.SequenceNode:
		if v.Type().Elem().Kind() == reflect.Struct && !d.countListed(n) {
			return
		}
		list := reflect.MakeSlice(v.Type(), len(n.Content), len(n.Content))
		for i, item := range n.Content {
			if d.budget < 0 {
				return
			}
			d.lines[indexKey(key, i)] = item.Line
			d.decode(item, list.Index(i), indexKey(key, i))
		}
		v.Set(list)
	case n.Kind == yaml.ScalarNode && v.Type().Elem().Kind() == reflect.String:
		var text string
		d.decodeScalar(n, reflect.ValueOf(&text).Elem(), key)
		items := splitCommas(text)
		if len(items) == 0 {
			// An empty variable must not turn a table list into "all tables".
			d.unreadable(key, "the value is empty; expected one or more entries")
			return
		}
		if v.Type() == reflect.TypeFor[Strings]() {
			items = []string{text} // may be a URL, so normalizeAddresses splits it
		}
		d.spend(n, strings.Count(text, ","))
		v.Set(reflect.ValueOf(items))
	default:
		d.unreadable(key, `expected a list`).withFix(`start each entry with "- "`)
	}
}

func splitCommas(text string) (items []string) {
	for item := range strings.SplitSeq(text, ",") {
		if item = strings.TrimSpace(item); item != "" {
			items = append(items, item)
		}
	}
	return items
}

// entry is a key of a mapping with its value.
type entry struct {
	name  string
	line  int
	value *yaml.Node
}

// entries returns the entries of a mapping with merge keys applied. The
// mapping's own keys win over merged keys, and earlier merges over later ones.
func (d *decoder) entries(n *yaml.Node, key string, depth int) []entry {
	cost := sectionCost + len(n.Content)/2
	if depth > maxMergeDepth {
		cost = d.budget + 1
	}
	if !d.spend(n, cost) {
		return nil
	}
	var all []entry
	var merges []*yaml.Node
	seen := map[string]bool{}
	for i := 0; i+1 < len(n.Content); i += 2 {
		name, value := n.Content[i], followAlias(n.Content[i+1])
		switch {
		case name.Tag != "!!merge":
			d.spend(name, len(name.Value)/64)
			all, seen[name.Value] = append(all, entry{name.Value, name.Line, value}), true
		case value.Kind == yaml.SequenceNode:
			if d.spend(value, len(value.Content)) {
				merges = append(merges, value.Content...)
			}
		default:
			merges = append(merges, value)
		}
	}
	for _, merge := range merges {
		if merge = followAlias(merge); merge.Kind != yaml.MappingNode {
			d.invalid(key, "the merge key << expects a mapping or a list of mappings")
			continue
		}
		merged := d.entries(merge, key, depth+1)
		for _, e := range merged {
			if !seen[e.name] {
				all = append(all, e)
			}
		}
		for _, e := range merged {
			seen[e.name] = true
		}
	}
	if d.budget < 0 {
		return nil
	}
	return all
}
