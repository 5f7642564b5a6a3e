# The everyday targets. Those that use servers download them and install missing tools.
# test/suites.mk has the long ones: test-full, chaos, mutants, fuzz, bench and others.

SHELL := bash
.SHELLFLAGS := -eu -o pipefail -c
CACHE := $(or $(BINLOGMQ_CACHE),$(XDG_CACHE_HOME),$(HOME)/.cache)
export PATH := $(CACHE)/binlogmq-toolchains:$(PATH)

RELEASE := $(shell sed -n 's/^const release = "\(.*\)"/\1/p' app/cli/version.go)
COMMIT = $(shell git log -1 --format=+%ct.g%H 2>/dev/null | sed -E 's/(g.{8}).*/\1/')
DIRTY = $(if $(shell git status --porcelain 2>/dev/null),dirty)
TAG = $(shell git describe --tags --exact-match --match 'v[0-9]*' 2>/dev/null)
# Package managers need increasing versions. They sort 1.0.0 before 1.0.0+TIME, so packages ignore tags.
DIST_VERSION ?= $(RELEASE)$(COMMIT)$(DIRTY:%=.%)
VERSION ?= $(if $(TAG),$(TAG:v%=%)$(DIRTY:%=+%),$(DIST_VERSION))

# RACE=0 disables the race detector. TEST_JSON=FILE saves the events of go test -json.
TEST_TIMEOUT ?= 60m
TEST_PARALLEL ?= 2
SUITE = go run ./tools/suite -race '$(RACE)' -p $(TEST_PARALLEL) -timeout $(TEST_TIMEOUT)
REPORT = tee $(TEST_JSON) | go run ./tools/report
# Stops the test servers when a recipe exits, also on Ctrl-C.
STOP_SERVERS := trap 'testenv/servers.sh down' EXIT; trap 'exit 130' INT TERM

.PHONY: build dist demo docs lint vulncheck test-unit test test-integration prepare servers servers-down clean

build:
	CGO_ENABLED=0 go build -ldflags '-s -w -X main.version=$(VERSION)' -o bin/binlogmq ./cmd/binlogmq

# Archives for Linux and macOS, and deb and rpm packages, in dist/. This publishes nothing.
dist:
	goreleaser=$$(command -v goreleaser || testenv/tool.sh goreleaser); \
	DIST_VERSION=$(DIST_VERSION:v%=%) "$$goreleaser" release --snapshot --clean --skip=docker --timeout 3h

# Streams a sample workload from MySQL to Kafka and Pulsar. ONESHOT=1 verifies it and exits.
demo:
	testenv/prepare.sh demo
	$(MAKE) build
	ONESHOT=$(ONESHOT) tools/demo/run.sh

# Regenerates the reference pages and config.schema.json.
docs:
	go run ./tools/docs

lint:
	tools/lint.sh

vulncheck:
	CGO_ENABLED=0 go run golang.org/x/vuln/cmd/govulncheck@v1.11.0 ./...

# The tests that need no server. Without cgo, they reuse the binary's compiled packages.
test-unit:
	CGO_ENABLED=0 go test -json -vet=off -ldflags=-w -p 4 -timeout 20m ./... | CGO_ENABLED=0 go run ./tools/report
	CGO_ENABLED=0 go test -C examples/search -vet=off -ldflags=-w .

test:
	testenv/prepare.sh demo
	@echo "test: 1/3: building binlogmq, and downloading MySQL, Kafka and Pulsar"
	testenv/servers.sh fetch mysql84 kafka pulsar >&2 | $(MAKE) build
	@echo "test: 2/3: running the unit tests"
	$(MAKE) test-unit
	@echo "test: 3/3: streaming to real brokers, with a repair and a kill"
	ONESHOT=1 tools/demo/run.sh
	@echo "test: passed. make test-integration tests every feature on real servers."

# Every feature and the old releases, on real servers. tools/suite schedules the packages.
test-integration: prepare
	testenv/servers.sh fetch
	$(STOP_SERVERS); $(SUITE) | $(REPORT)

prepare:
	testenv/prepare.sh

# Starts the shared test servers and leaves them running.
servers: prepare
	testenv/servers.sh up mysql mysql57 mysql84 mariadb kafka pulsar

# Stops all test servers and deletes their data.
servers-down:
	testenv/servers.sh down

clean: servers-down
	rm -rf bin dist

include test/suites.mk
