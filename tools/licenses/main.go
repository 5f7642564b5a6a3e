package main

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
)

const (
	program  = "./cmd/binlogmq"
	preamble = "binlogmq contains the following third-party software. Each entry names a module and its version,\n" +
		"and then quotes the module's licenses and notices.\n"
	ruleWidth = 80
)

func main() {
	if len(os.Args) != 2 || strings.HasPrefix(os.Args[1], "-") {
		fmt.Fprintln(os.Stderr, "usage: go run ./tools/licenses FILE")
		os.Exit(2)
	}
	if err := run(os.Args[1]); err != nil {
		fmt.Fprintln(os.Stderr, "licenses:", err)
		os.Exit(1)
	}
}

func run(output string) error {
	modules, err := linkedModules()
	if err != nil {
		return err
	}
	text := bytes.NewBufferString(preamble)
	var problems []error
	for _, m := range modules {
		notices, err := m.notices()
		problems = append(problems, err)
		fmt.Fprintf(text, "\n%s\nModule: %s\n", strings.Repeat("=", ruleWidth), m.name)
		for _, n := range notices {
			fmt.Fprintf(text, "%s\nFile: %s\n\n%s\n\n", strings.Repeat("-", ruleWidth), n.path, n.text)
		}
	}
	if err := errors.Join(problems...); err != nil {
		return err
	}
	if err := os.MkdirAll(filepath.Dir(output), 0o755); err != nil {
		return err
	}
	return os.WriteFile(output, text.Bytes(), 0o644)
}
