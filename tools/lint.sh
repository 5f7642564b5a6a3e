#!/usr/bin/env bash
# The checks of make lint.
set -euo pipefail
cd "${BASH_SOURCE[0]%/*}/.."
# Without cgo, the checks share their compiled packages with make build and the tests.
# The tools allocate much and live briefly, so rarer collections save CPU time.
export CGO_ENABLED=0 GOGC=300

unformatted=$(gofmt -l .)
if [ -n "$unformatted" ]; then
  echo "gofmt -w $unformatted"
  exit 1
fi

tags=integration,bench,deploy
go vet -tags $tags ./...
go vet -C test/bench/peers -tags bench .
go vet -C test/e2e/telemetry/collector .
for example in examples/cache examples/search; do
  go vet -C "$example" .
  go run -C "$example" honnef.co/go/tools/cmd/staticcheck@v0.8.2 .
done
go run honnef.co/go/tools/cmd/staticcheck@v0.8.2 -tags $tags ./...
tools/deadcode.sh
go run github.com/fe3dback/go-arch-lint@v1.15.0 check --project-path . --output-color=false

if git grep -nF 'synctest.Test(' -- '*_test.go'; then
  echo "synctest.Test can crash the race detector; use test/testenv/bubble"
  exit 1
fi

git ls-files .ci/run '*.sh' | xargs -n 1 bash -n
if command -v shellcheck >/dev/null; then
  git ls-files .ci/run '*.sh' | xargs shellcheck -S warning -x
fi
