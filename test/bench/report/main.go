// Command report fills the tables of the page of benchmarks, and draws its chart.
//
//	report LOG PAGE CHART
//
// LOG is the output of the benchmarks. If it has a figure twice, the last one counts.
// In the page, the lines after <!-- figures: NAME --> are replaced up to the next blank one,
// by the template NAME of tables.tmpl. A figure that the log lacks is written as "not measured", and fails the command.
package main

import (
	_ "embed"
	"fmt"
	"log"
	"os"
	"regexp"
	"runtime"
	"strings"
	"text/template"
)

//go:embed tables.tmpl
var tables string

func main() {
	log.SetFlags(0)
	if len(os.Args) != 4 {
		log.Fatal("usage: report LOG PAGE CHART")
	}
	if err := report(os.Args[1], os.Args[2], os.Args[3]); err != nil {
		log.Fatal(err)
	}
}

func report(logPath, pagePath, chartPath string) error {
	output, err := os.ReadFile(logPath)
	if err != nil {
		return err
	}
	page, err := os.ReadFile(pagePath)
	if err != nil {
		return err
	}
	f := parseFigures(string(output))
	filled, err := fill(string(page), f)
	if err != nil {
		return err
	}
	if err := os.WriteFile(pagePath, []byte(filled), 0o644); err != nil {
		return err
	}
	if err := os.WriteFile(chartPath, []byte(chart(f)), 0o644); err != nil {
		return err
	}
	if len(f.missing) > 0 {
		return fmt.Errorf("%s lacks these figures: %s", logPath, strings.Join(f.missing, ", "))
	}
	return nil
}

var block = regexp.MustCompile(`(?m)^<!-- figures: (\w+) -->\n(?:.+\n)*`)

// fill returns the page with new tables.
func fill(page string, f *figures) (string, error) {
	functions := template.FuncMap{"figure": f.text, "cells": f.cells, "ratio": f.ratio, "host": host}
	templates, err := template.New("tables").Funcs(functions).Parse(tables)
	if err != nil {
		return "", err
	}
	var out strings.Builder
	done := 0
	for _, at := range block.FindAllStringSubmatchIndex(page, -1) {
		name := page[at[2]:at[3]]
		fmt.Fprintf(&out, "%s<!-- figures: %s -->", page[done:at[0]], name)
		if err := templates.ExecuteTemplate(&out, name, nil); err != nil {
			return "", err
		}
		done = at[1]
	}
	return out.String() + page[done:], nil
}

var processorName = regexp.MustCompile(`(?m)^model name\s*: (.+)`)

// host describes this machine, which must be the one that ran the benchmarks.
func host() string {
	name := runtime.GOARCH
	info, _ := os.ReadFile("/proc/cpuinfo") // without it, the architecture has to do
	if match := processorName.FindSubmatch(info); match != nil {
		name = string(match[1])
	}
	return fmt.Sprintf("%d cores (%s)", runtime.NumCPU(), name)
}
