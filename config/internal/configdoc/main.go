// Command configdoc generates docs/configuration.md and config.schema.json.
// Key names, types and valid values come from the config structs, descriptions
// from keys.txt, and the surrounding text from page.md.tmpl.
//
// Run it with: go generate ./config
package main

import (
	"log"
	"os"
	"path/filepath"
)

func main() {
	if len(os.Args) != 2 {
		log.Fatal("usage: configdoc REPOSITORY_ROOT")
	}
	files, err := generate()
	if err != nil {
		log.Fatal(err)
	}
	for name, content := range files {
		if err := os.WriteFile(filepath.Join(os.Args[1], name), content, 0o644); err != nil {
			log.Fatal(err)
		}
	}
}

// generate returns the generated files by path.
func generate() (map[string][]byte, error) {
	ref, err := loadReference()
	if err != nil {
		return nil, err
	}
	page, err := ref.page()
	if err != nil {
		return nil, err
	}
	schema, err := ref.schema()
	return map[string][]byte{"docs/configuration.md": page, "config.schema.json": schema}, err
}
