#!/usr/bin/env bash
# Fails if a function of the product is unreachable from the command, the examples, the
# tools and the program with the documented names. Tests keep nothing alive.
#
# It cannot see an exported method that reflection might call, as templates do.
set -euo pipefail
cd "${BASH_SOURCE[0]%/*}/.."
export LC_ALL=C

documented=./test/release/testdata/documented
tags=integration,bench,deploy

# packages prints the packages of this module for which a template is true.
packages() { go list -f "{{if and .Module .Module.Main ($1)}}{{.ImportPath}}{{end}}" "${@:2}" | sort; }

programs=$(packages 'eq .Name "main"' ./cmd/... ./examples/... ./tools/... $documented)

# Packages that only tests and tools import are their helpers. One that nothing imports is dead as a whole.
imported=$(go list -tags $tags -f '{{range .Imports}}{{println .}}{{end}}{{range .TestImports}}{{println .}}{{end}}
{{- range .XTestImports}}{{if ne . $.ImportPath}}{{println .}}{{end}}{{end}}' ./... | sort -u)
libraries=$(packages 'and .GoFiles (ne .Name "main")' ./... | grep -v "^$(go list -m)/test/")
orphans=$(comm -23 <(echo "$libraries") <(echo "$imported"))
product=$(packages true -deps ./cmd/... $documented)

# shellcheck disable=SC2086 # the lists have one package per word
dead=$(go run golang.org/x/tools/cmd/deadcode@v0.54.0 -filter "^($(echo $product $orphans | tr ' ' '|'))\$" $programs $orphans)
if [ -n "$dead" ]; then
  echo "$dead"
  echo "delete these functions, or move them to the tests that call them"
  exit 1
fi
