package main

import (
	"bytes"
	_ "embed"
	"fmt"
	"reflect"
	"strings"
	"text/template"

	"github.com/binlogmq/binlogmq/config"
)

var (
	//go:embed keys.txt
	keysText string
	//go:embed page.md.tmpl
	pageTemplate string
)

// key is a configuration key with its documentation.
type key struct {
	name        string
	typ         reflect.Type
	choices     []string
	fallback    string // the default, or "required"
	description string
}

// reference holds the keys of each config struct, by type name.
type reference map[string][]key

// loadReference fails unless keys.txt describes exactly the keys that exist.
func loadReference() (reference, error) {
	described := map[string]key{}
	section := ""
	for line := range strings.Lines(keysText) {
		line = strings.TrimSpace(line)
		switch cells := strings.Split(line, "|"); {
		case line == "" || line[0] == '#':
		case line[0] == '[':
			section = strings.Trim(line, "[]")
		case len(cells) == 3:
			name := strings.TrimSpace(cells[0])
			described[section+"."+name] = key{name: name, fallback: strings.TrimSpace(cells[1]), description: strings.TrimSpace(cells[2])}
		default:
			return nil, fmt.Errorf("keys.txt: expected three columns: %s", line)
		}
	}
	ref := reference{}
	if err := ref.add(reflect.TypeFor[config.Config](), described); err != nil {
		return nil, err
	}
	for name := range described {
		return nil, fmt.Errorf("keys.txt describes %s, which does not exist", name)
	}
	return ref, nil
}

// add moves the keys of t and of its nested structs from described to ref.
func (ref reference) add(t reflect.Type, described map[string]key) error {
	if t.Kind() != reflect.Struct || ref[t.Name()] != nil {
		return nil
	}
	for field := range t.Fields() {
		if !field.IsExported() {
			continue
		}
		name := t.Name() + "." + field.Tag.Get("yaml")
		k, ok := described[name]
		if !ok {
			return fmt.Errorf("keys.txt does not describe %s", name)
		}
		delete(described, name)
		k.typ = field.Type
		if choices := field.Tag.Get("enum"); choices != "" {
			k.choices = strings.Split(choices, ",")
		}
		ref[t.Name()] = append(ref[t.Name()], k)
		if err := ref.add(elementType(k.typ), described); err != nil {
			return err
		}
	}
	return nil
}

func elementType(t reflect.Type) reflect.Type {
	for t.Kind() == reflect.Pointer || t.Kind() == reflect.Slice {
		t = t.Elem()
	}
	return t
}

func (ref reference) page() ([]byte, error) {
	t, err := template.New("page").Funcs(template.FuncMap{"table": ref.table}).Parse(pageTemplate)
	if err != nil {
		return nil, err
	}
	var out bytes.Buffer
	err = t.Execute(&out, nil)
	return out.Bytes(), err
}

func (ref reference) table(section, prefix string) string {
	return "| Key | Default | Description |\n|---|---|---|" + ref.rows(section, prefix)
}

// rows includes nested sections, except those with their own table on the page.
func (ref reference) rows(section, prefix string) string {
	var out strings.Builder
	for _, k := range ref[section] {
		text := k.description
		if len(k.choices) > 0 && !strings.Contains(text, "`"+k.choices[0]+"`") {
			text += " Values: `" + strings.Join(k.choices, "`, `") + "`."
		}
		fmt.Fprintf(&out, "\n| `%s` | %s | %s |", prefix+k.name, k.fallback, text)
		if nested := elementType(k.typ).Name(); !strings.Contains(pageTemplate, `table "`+nested+`"`) {
			separator := "."
			if k.typ.Kind() == reflect.Slice {
				separator = "[]."
			}
			out.WriteString(ref.rows(nested, prefix+k.name+separator))
		}
	}
	return out.String()
}
