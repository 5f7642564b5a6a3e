package config

import (
	"errors"
	"fmt"
	"math"
	"reflect"
	"regexp"
	"strings"

	"gopkg.in/yaml.v3"

	"github.com/binlogmq/binlogmq/internal/lib/errcode"
)

var (
	secretType   = reflect.TypeFor[Secret]()
	tablesKey    = regexp.MustCompile(`\.tables(\[\d+\])?$`)
	ruleKey      = regexp.MustCompile(`\.(columns|routes|partitioning|filters)\[\d+\]\.`)
	exclusionTag = regexp.MustCompile(`^![\w*?$-]+\.[\w*?$-]+$`)
	octalNumber  = regexp.MustCompile(`^0[0-7]+$`)
)

// decodeScalar stores a single value. Variables are expanded after parsing, so
// their content cannot change the structure of the file.
func (d *decoder) decodeScalar(n *yaml.Node, v reflect.Value, key string) {
	if n.Kind != yaml.ScalarNode {
		d.unreadable(key, "expected a single value").withFix("quote text that starts with { or [")
		return
	}
	written := d.scalarText(n, key)
	text, ok := d.expand(written, key, v.Type() == secretType)
	if !ok {
		return
	}
	if v.Kind() == reflect.String {
		v.SetString(text)
		return
	}
	// Without its quotes, the value resolves to a number or a Boolean.
	plain := &yaml.Node{Kind: yaml.ScalarNode, Value: strings.TrimSpace(text)}
	emptyVariable := isNull(plain) && text != written
	if emptyVariable && declared.Find(key).Tag.Get("empty") != "error" {
		d.warn(key, "environment variable is empty", "it is read as 0 or false; set it, or write ${NAME:-default}")
		return
	}
	if emptyVariable && !strings.HasSuffix(key, ".tls") { // not even a check may connect in clear text by mistake
		d.refuse(key, "expected true or false, but the environment variable is empty").withFix("set it, or write ${NAME:-false}")
		return
	}
	var err error
	switch target := v.Addr().Interface().(type) {
	case yaml.Unmarshaler:
		err = target.UnmarshalYAML(plain)
	case *bool:
		*target, err = parseBool(plain.Value)
	default:
		if plain.ShortTag() != "!!int" || plain.Decode(target) != nil {
			err = integerError(v.Type())
		} else if octalNumber.MatchString(plain.Value) {
			d.warn(key, "number with a leading zero is octal", fmt.Sprintf("it is read as %v; remove the zero", v))
		}
	}
	if err != nil {
		d.unreadable(key, err.Error())
	}
}

// integerError says what an integer of type t accepts.
func integerError(t reflect.Type) error {
	if reflect.Zero(t).CanUint() {
		return fmt.Errorf("expected an integer from 0 to %d", uint64(math.MaxUint64)>>(64-t.Bits()))
	}
	return fmt.Errorf("expected an integer of at most %d", int64(math.MaxInt64)>>(64-t.Bits()))
}

// scalarText handles an unquoted leading "!", which YAML reads as a tag.
func (d *decoder) scalarText(n *yaml.Node, key string) string {
	tagged := n.Style&yaml.TaggedStyle != 0
	if !tagged && !d.exclamations[position{n.Line, n.Column}] || tagged && strings.HasPrefix(n.Tag, "!!") && n.Value != "" {
		return n.Value
	}
	switch {
	case ruleKey.MatchString(key): // dropping the ! would invert the rule
		d.unreadable(key, "YAML reads an unquoted ! as a tag").withFix("quote the whole value")
	case !tablesKey.MatchString(key):
		d.warn(key, "YAML tag is ignored", "text from ! to the next space is not part of the value; quote the whole value")
	case n.Value == "" && exclusionTag.MatchString(n.Tag):
		return n.Tag
	default:
		d.record(problem{code: errcode.ConfigInvalid, line: d.line(key), key: key, unreadable: true, refusal: !tagged,
			text: `YAML reads an unquoted ! as a tag, so this entry would exclude nothing`, fix: `write it in quotes and without a space: "!schema.table"`})
		return "!" + n.Value
	}
	return n.Value
}

func parseBool(text string) (bool, error) {
	switch strings.ToLower(text) {
	case "true", "yes", "y", "on", "1":
		return true, nil
	case "false", "no", "n", "off", "0":
		return false, nil
	}
	return false, errors.New("expected true or false")
}
