package main

import (
	_ "embed"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"maps"
	"path/filepath"
	"reflect"
	"slices"
	"strings"

	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/internal/lib/configkey"
)

//go:embed pages/configuration.md.tmpl
var configTemplate string

// key is a configuration key with its documentation.
type key struct {
	name        string
	typ         reflect.Type
	choices     []string
	acceptsBool bool   // true or false can replace the section
	fallback    string // the default, or "required"
	description string
}

// configKeys holds the keys of each config struct, by type name.
type configKeys map[string][]key

// loadConfigKeys fails if a key's field has no comment. Package configkey describes the form.
func loadConfigKeys() (configKeys, error) {
	comments, err := fieldComments("config")
	if err != nil {
		return nil, err
	}
	keys := configKeys{}
	return keys, keys.add(reflect.TypeFor[config.Config](), comments)
}

// fieldComments returns the comments above the struct fields of a package, by Type.Field.
func fieldComments(directory string) (map[string]string, error) {
	paths, err := filepath.Glob(filepath.Join(directory, "*.go"))
	if err != nil {
		return nil, err
	}
	comments := map[string]string{}
	for _, path := range paths {
		file, err := parser.ParseFile(token.NewFileSet(), path, nil, parser.ParseComments)
		if err != nil {
			return nil, err
		}
		section := ""
		for node := range ast.Preorder(file) {
			switch node := node.(type) {
			case *ast.TypeSpec:
				section = node.Name.Name
			case *ast.Field:
				if node.Tag != nil && len(node.Names) == 1 {
					comments[section+"."+node.Names[0].Name] = node.Doc.Text()
				}
			}
		}
	}
	return comments, nil
}

// add adds the keys of t and of its nested structs.
func (keys configKeys) add(t reflect.Type, comments map[string]string) error {
	if t.Kind() != reflect.Struct || keys[t.Name()] != nil {
		return nil
	}
	for field := range t.Fields() {
		if !field.IsExported() || field.Tag.Get("yaml") == "-" {
			continue
		}
		name := t.Name() + "." + field.Name
		k := newKey(field, comments[name])
		if k.description == "" {
			return fmt.Errorf("config.%s needs a comment for the reference", name)
		}
		keys[t.Name()] = append(keys[t.Name()], k)
		if err := keys.add(elementType(k.typ), comments); err != nil {
			return err
		}
	}
	return nil
}

func newKey(field reflect.StructField, comment string) key {
	k := key{name: field.Tag.Get("yaml"), typ: field.Type, acceptsBool: field.Tag.Get("accepts") == "bool"}
	if choices := field.Tag.Get("enum"); choices != "" {
		k.choices = strings.Split(choices, ",")
	}
	if value := field.Tag.Get("default"); value != "" {
		k.fallback = "`" + value + "`"
	} else if text, value, found := strings.Cut(comment, "\nDefault: "); found {
		comment = text
		k.fallback = strings.TrimSuffix(oneLine(value), ".")
	} else if text, condition, found := strings.Cut(comment, "\nRequired"); found {
		comment = text
		k.fallback = strings.TrimSuffix(oneLine("required"+condition), ".")
	} else if field.Type.Kind() == reflect.Bool {
		k.fallback = "`false`"
	}
	k.description = oneLine(comment)
	return k
}

func oneLine(text string) string { return strings.Join(strings.Fields(text), " ") }

func elementType(t reflect.Type) reflect.Type {
	for t.Kind() == reflect.Pointer || t.Kind() == reflect.Slice {
		t = t.Elem()
	}
	return t
}

func configPage() (string, error) {
	keys, err := loadConfigKeys()
	if err != nil {
		return "", err
	}
	return renderPage("configuration", keys)
}

// row is a line of a table of keys.
type row struct {
	names       []string
	fallback    string
	description string
}

// Table lists the keys of the config struct that section names. Keys with the same default and description share a row.
func (keys configKeys) Table(section, prefix string) string {
	var merged []row
	for _, r := range keys.rows(section, prefix) {
		same := func(other row) bool { return other.fallback == r.fallback && other.description == r.description }
		if i := slices.IndexFunc(merged, same); i >= 0 {
			merged[i].names = append(merged[i].names, r.names...)
		} else {
			merged = append(merged, r)
		}
	}
	var out strings.Builder
	out.WriteString("| Key | Default | Description |\n|---|---|---|")
	for _, r := range merged {
		fmt.Fprintf(&out, "\n| %s | %s | %s |", codes(r.names), r.fallback, r.description)
	}
	return out.String()
}

// rows includes nested sections, except those that the page lists elsewhere.
func (keys configKeys) rows(section, prefix string) []row {
	var rows []row
	for _, k := range keys[section] {
		text := k.description
		if len(k.choices) > 0 && !strings.Contains(text, "`"+k.choices[0]+"`") {
			text += " Values: " + codes(k.choices) + "."
		}
		rows = append(rows, row{[]string{prefix + k.name}, k.fallback, text})
		if nested := elementType(k.typ).Name(); !strings.Contains(configTemplate, ` "`+nested+`"`) {
			separator := "."
			if k.typ.Kind() == reflect.Slice {
				separator = "[]."
			}
			rows = append(rows, keys.rows(nested, prefix+k.name+separator)...)
		}
	}
	return rows
}

// Names lists the keys of a section without their descriptions.
func (keys configKeys) Names(section string) string {
	var names []string
	for _, k := range keys[section] {
		names = append(names, k.name)
	}
	return codes(names)
}

// RestartKeys lists the keys that a reload refuses.
func (configKeys) RestartKeys() string {
	return withEffect(configkey.NewIndex[config.Config](), configkey.Restart)
}

// PipelineRowKeys lists the keys of a pipeline, without its sinks, that make a mirror compare its tables.
func (configKeys) PipelineRowKeys() string {
	index := configkey.NewIndex[config.Destination]()
	maps.DeleteFunc(index, func(path string, _ configkey.Key) bool { return strings.HasPrefix(path, "sinks.") })
	return withEffect(index, configkey.Rows)
}

// SinkRowKeys lists the keys of a sink that make a mirror compare its tables.
func (configKeys) SinkRowKeys() string {
	return withEffect(configkey.NewIndex[config.Sink](), configkey.Rows)
}

// withEffect lists the keys that have an effect, except those whose whole section has it.
func withEffect(index configkey.Index, effect configkey.Effect) string {
	var names []string
	for _, path := range slices.Sorted(maps.Keys(index)) {
		name := index[path].Tag.Get("yaml")
		section := index[strings.TrimSuffix(path, "."+name)]
		isInherited := path != name && section.Effect == effect
		if name != "-" && index[path].Effect == effect && !isInherited {
			names = append(names, path)
		}
	}
	return codes(names)
}
