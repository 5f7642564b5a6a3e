package migrate

import (
	"bytes"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"gopkg.in/yaml.v3"

	"github.com/binlogmq/binlogmq/internal/lib/lists"
)

// section is a YAML mapping that keeps its keys in insertion order.
type section struct {
	keys   []string
	values map[string]any
}

// expression is text in which ${NAME} is a variable. Plain strings are literal.
type expression string

// set stores a value, unless it is empty text or an empty list.
func (s *section) set(key string, value any) *section {
	if list, ok := value.([]string); ok && len(list) == 0 || value == "" || value == expression("") {
		return s
	}
	if s.values == nil {
		s.values = map[string]any{}
	}
	if !s.has(key) {
		s.keys = append(s.keys, key)
	}
	s.values[key] = value
	return s
}

func (s *section) has(key string) bool { return s.values[key] != nil }

// remove returns the value that key had.
func (s *section) remove(key string) any {
	value := s.values[key]
	delete(s.values, key)
	s.keys = lists.Delete(s.keys, key)
	return value
}

// child returns the section under key, creating it if necessary.
func (s *section) child(key string) *section {
	if !s.has(key) {
		s.set(key, &section{})
	}
	return s.values[key].(*section)
}

// add appends a section to the list under key.
func (s *section) add(key string) *section {
	list, _ := s.values[key].([]*section)
	entry := &section{}
	s.set(key, append(list, entry))
	return entry
}

var specialDollars = regexp.MustCompile(`\$+[${]`)

// escapeDollars protects text from variable expansion, but leaves $1 readable.
func escapeDollars(text string) string {
	return specialDollars.ReplaceAllStringFunc(text, func(run string) string { return strings.ReplaceAll(run, "$", "$$") })
}

func yamlNode(value any) *yaml.Node {
	n := &yaml.Node{Kind: yaml.SequenceNode}
	switch value := value.(type) {
	case *section:
		n.Kind = yaml.MappingNode
		for _, key := range value.keys {
			n.Content = append(n.Content, yamlNode(expression(key)), yamlNode(value.values[key]))
		}
	case []*section:
		for _, entry := range value {
			n.Content = append(n.Content, yamlNode(entry))
		}
	case []string:
		for _, item := range value {
			n.Content = append(n.Content, yamlNode(item))
		}
		if len(strings.Join(value, ", ")) < 70 {
			n.Style = yaml.FlowStyle
		}
	case *string: // may be empty
		return yamlNode(*value)
	case string:
		n.SetString(escapeDollars(value))
	case expression:
		n.SetString(string(value))
	default:
		n.Kind, n.Value = yaml.ScalarNode, fmt.Sprint(value)
	}
	return n
}

func (t *translator) render(tool string) ([]byte, error) {
	var out bytes.Buffer
	fmt.Fprintf(&out, "# Migrated from %s. Test it with binlogmq check and binlogmq preview.\n", tool)
	encoder := yaml.NewEncoder(&out)
	encoder.SetIndent(2)
	if err := encoder.Encode(yamlNode(t.root)); err != nil {
		return nil, err
	}
	err := encoder.Close()
	return out.Bytes(), err
}

var (
	// placeholder matches the references of shells, templates and Connect's config providers.
	placeholder = regexp.MustCompile(`\$\{[^{}]*\}|\B\$[A-Z][A-Z0-9_]+\b|\{\{[^{}]*\}\}`)
	// environmentReference matches a placeholder that names an environment variable.
	environmentReference = regexp.MustCompile(`^\$\{(?:env:)?([A-Z_][A-Z0-9_]*)(?::[^{}]*)?\}$|^\$([A-Z][A-Z0-9]*_[A-Z0-9_]+)$`)
)

// variable declares an environment variable and returns a reference to it.
func (t *translator) variable(name, purpose, example string) expression {
	if _, declared := t.exampleValue(name); !declared {
		t.result.Variables = append(t.result.Variables, Variable{name, purpose, example})
	}
	return expression("${" + name + "}")
}

func (t *translator) exampleValue(name string) (string, bool) {
	i := slices.IndexFunc(t.result.Variables, func(v Variable) bool { return v.Name == name })
	if i < 0 {
		return "", false
	}
	return t.result.Variables[i].example, true
}

// variableFor replaces an option's value with a variable. If the value already
// refers to one, that name is kept.
func (t *translator) variableFor(o *option, name, example string) expression {
	if m := environmentReference.FindStringSubmatch(o.value); m != nil {
		name = m[1] + m[2]
	}
	return t.variable(name, "from "+o.Option, example)
}

// secret returns a variable for the option, or "" if it is not set.
func (t *translator) secret(o *option, name string) expression {
	if o.value == "" {
		return ""
	}
	return t.variableFor(o, name, "secret")
}

// setting returns a connection setting, or a variable if it has placeholders.
func (t *translator) setting(o *option, name, example string) expression {
	if placeholder.MatchString(o.value) {
		return t.variableFor(o, name, example)
	}
	return expression(escapeDollars(o.value))
}

// requiredSetting is like setting, but also returns a variable for a missing option.
func (t *translator) requiredSetting(o *option, name, example string) expression {
	if o.value == "" {
		return t.variable(name, "not in the input; for example "+example, example)
	}
	return t.setting(o, name, example)
}
