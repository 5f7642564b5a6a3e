package main

import (
	"fmt"
	"os"
	"path"
	"slices"
	"strings"

	"gopkg.in/yaml.v3"
)

// openAPI is the part of OpenAPI 3.0 that the page shows.
type openAPI struct {
	Info       struct{ Description string }
	Paths      ordered[ordered[operation]]
	Components struct {
		Responses map[string]body
		Schemas   map[string]schema
	}
}

type operation struct {
	Summary     string
	Description string
	Security    *[]any // an empty list makes the route open
	Parameters  []parameter
	RequestBody *body `yaml:"requestBody"`
	Responses   map[string]body
}

type parameter struct {
	Name        string
	In          string
	Description string
	Schema      schema
}

type body struct {
	Description string
	Required    bool
	Content     ordered[struct{ Schema *schema }]
}

type schema struct {
	Ref         string `yaml:"$ref"`
	Type        string
	Format      string
	Description string
	Enum        []string
	Default     string
	ReadOnly    bool `yaml:"readOnly"`
	Items       *schema
	Values      *schema `yaml:"additionalProperties"`
	Properties  ordered[schema]
}

// ordered is a YAML mapping that keeps the order of its keys.
type ordered[T any] []named[T]

type named[T any] struct {
	Name  string
	Value T
}

func (o *ordered[T]) UnmarshalYAML(node *yaml.Node) error {
	if node.Kind != yaml.MappingNode {
		return fmt.Errorf("line %d: expected a mapping", node.Line)
	}
	for pair := range slices.Chunk(node.Content, 2) {
		entry := named[T]{Name: pair[0].Value}
		if err := pair[1].Decode(&entry.Value); err != nil {
			return err
		}
		*o = append(*o, entry)
	}
	return nil
}

func apiPage() (string, error) {
	text, err := os.ReadFile("admin/openapi.yaml")
	if err != nil {
		return "", err
	}
	var api openAPI
	if err := yaml.Unmarshal(text, &api); err != nil {
		return "", err
	}
	return renderPage("api", api)
}

// Routes returns the operations under names such as "GET /livez".
func (api openAPI) Routes() (routes ordered[operation]) {
	for _, route := range api.Paths {
		for _, method := range route.Value {
			routes = append(routes, named[operation]{strings.ToUpper(method.Name) + " " + route.Name, method.Value})
		}
	}
	return routes
}

// Open reports whether the operation never needs the token.
func (o operation) Open() bool { return o.Security != nil && len(*o.Security) == 0 }

// Query returns the parameters that are not part of the path.
func (o operation) Query() []parameter {
	return slices.DeleteFunc(slices.Clone(o.Parameters), func(p parameter) bool { return p.In != "query" })
}

// TypeName returns the schema of a body in Markdown, or else its media type.
func (b body) TypeName() string {
	var names []string
	for _, media := range b.Content {
		if media.Value.Schema != nil {
			names = append(names, media.Value.Schema.TypeName())
		} else {
			names = append(names, "`"+media.Name+"`")
		}
	}
	return strings.Join(names, " or ")
}

// TypeName returns the type in Markdown, with a link if it has a name.
func (s schema) TypeName() string {
	switch {
	case s.Ref != "":
		name := path.Base(s.Ref)
		return fmt.Sprintf("[%s](#%s)", name, anchor(name))
	case s.Items != nil:
		return "list of " + s.Items.TypeName()
	case s.Values != nil:
		return "map of " + s.Values.TypeName()
	case len(s.Enum) > 0:
		return "one of " + codes(s.Enum)
	case s.Format == "date-time":
		return "time"
	case s.Format == "byte":
		return "base64"
	}
	return s.Type
}
