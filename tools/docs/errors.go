package main

import (
	"strings"

	"github.com/binlogmq/binlogmq/internal/lib/errcode"
)

// errorsPage groups the codes by their first word, which names the component.
func errorsPage() (string, error) {
	components := map[string][]errcode.Entry{}
	for _, entry := range errcode.All() {
		name, _, _ := strings.Cut(string(entry.Code), "_")
		components[name] = append(components[name], entry)
	}
	return renderPage("errors", components)
}
