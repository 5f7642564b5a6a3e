package main

import (
	"fmt"
	"os"
	"slices"
	"strings"

	"gopkg.in/yaml.v3"
)

// openAPI is the part of OpenAPI 3.0 that the page shows.
type openAPI struct {
	Info       struct{ Description string }
	Paths      ordered[ordered[operation]]
	Components struct{ Responses map[string]response }
}

type operation struct {
	Summary     string
	Description string
	Responses   map[string]response
}

type response struct{ Description string }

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
	var probes, routes ordered[operation]
	for _, path := range api.Paths {
		for _, method := range path.Value {
			route := named[operation]{strings.ToUpper(method.Name) + " " + path.Name, method.Value}
			if strings.HasSuffix(path.Name, "z") { // as in /livez
				probes = append(probes, route)
			} else {
				routes = append(routes, route)
			}
		}
	}
	return renderPage("api", map[string]any{"API": api, "Probes": probes, "Routes": routes})
}
