# The long targets of the Makefile. docs/internals/testing.md says what each proves.

.PHONY: test-full test-apps test-consumers test-scale test-deploy chaos chaos-repair simulate soak mutants fuzz bench bench-peers bench-docs

test-full test-scale bench bench-peers: TEST_TIMEOUT = 3h
# Mutants must face the long loops, which the quick tier shortens.
test-full chaos mutants: export BINLOGMQ_TEST_FULL := 1

# All supported server versions, and the long loops. RESUME=1 keeps the results of packages whose inputs have not changed.
PARTS ?= race plain scale
test-full:
	testenv/prepare.sh $@
	testenv/servers.sh fetch
	$(STOP_SERVERS); $(SUITE) -full -parts '$(PARTS)' -resume=$(or $(RESUME),0) | $(REPORT)

# The real applications of test-full. APPS=wordpress,wagtail,zabbix,percona selects some.
# Their mirrors mostly wait, so all run concurrently.
test-apps:
	testenv/prepare.sh $@
	$(STOP_SERVERS); \
	BINLOGMQ_TEST_FULL=1 BINLOGMQ_TEST_APPS='$(APPS)' go test -tags integration -count=1 -v -parallel 4 -timeout $(TEST_TIMEOUT) ./test/apps

# The real consumers of test-full. CONSUMERS=regexp selects tests.
test-consumers:
	testenv/prepare.sh $@
	$(STOP_SERVERS); \
	BINLOGMQ_TEST_FULL=1 go test -tags integration -count=1 -v -timeout $(TEST_TIMEOUT) -run '$(CONSUMERS)' ./test/consumers

# The production sizes of test-full. SCALE=regexp selects tests.
test-scale: prepare
	$(STOP_SERVERS); \
	BINLOGMQ_TEST_FULL=1 go test -tags integration -count=1 -v -timeout $(TEST_TIMEOUT) -run '$(SCALE)' ./test/scale/...

# The Dockerfile, the Compose file and the systemd unit, in a private Docker engine.
# This needs root. IMAGES=official pulls the images.
test-deploy:
	IMAGES=$(IMAGES) testenv/prepare.sh $@
	testenv/deploy/run.sh $(or $(IMAGES),stand-in) -test.v -test.timeout $(TEST_TIMEOUT)

# The long fault injection test.
#   KILLS     number of SIGKILLs
#   SINKS     Kafka: sequenced, compacted, transactional, at_least_once; Pulsar: wire, batched, client
#   PAUSES    number of processes to freeze for two minutes
#   STEPS     events of the convergence test, which make chaos-repair runs alone
#   SEED      repeats a fault schedule (default: random)
#   DURATION  time limit, such as 30m
#   META      file (default), mysql or zookeeper
#   SERVER    a kind of testenv/mysql.sh (default: mysql, which is 8.0 with default settings)
#   NAMES     1 logs column names (binlog_row_metadata=FULL)
#   RACE      1 enables the race detector
KILLS ?= 300
STEPS ?= 66
SINKS ?= sequenced,compacted,transactional,at_least_once,wire,batched,client
PAUSES ?= 0
chaos: prepare chaos-repair
	$(STOP_SERVERS); \
	BINLOGMQ_CHAOS_SEED=$(SEED) BINLOGMQ_CHAOS_KILLS=$(KILLS) BINLOGMQ_CHAOS_SINKS=$(SINKS) BINLOGMQ_CHAOS_PAUSES=$(PAUSES) \
	BINLOGMQ_CHAOS_DURATION=$(DURATION) BINLOGMQ_CHAOS_META=$(META) \
	BINLOGMQ_CHAOS_SERVER=$(SERVER) BINLOGMQ_CHAOS_NAMES=$(NAMES) \
	go test $(if $(filter 1,$(RACE)),-race) -tags integration -count=1 -v -timeout 24h -run '^TestChaos$$' ./test/chaos

chaos-repair: prepare
	$(STOP_SERVERS); \
	BINLOGMQ_TEST_FULL=1 BINLOGMQ_CHAOS_SEED=$(SEED) BINLOGMQ_CHAOS_STEPS=$(STEPS) \
	go test -tags integration -count=1 -v -timeout 24h -run '^TestConvergence$$' ./test/e2e/verify

# Random fault schedules for the engine and the mirror, without servers. The first seed comes from the date, unless SEED is set.
SCHEDULES ?= 10000
simulate:
	BINLOGMQ_SIM_SCHEDULES=$(SCHEDULES) BINLOGMQ_SIM_SEED=$(SEED) go test -count=1 -v -timeout 2h -run '^TestSimulation$$' ./engine ./control/mirror/repair
	BINLOGMQ_MODEL_SEEDS=$$((10 * $(SCHEDULES))) BINLOGMQ_SIM_SEED=$(SEED) go test -count=1 -v -timeout 2h -run '^TestModel$$' ./control/mirror/drift

# Checks that memory, goroutines and descriptors stay flat. DURATION defaults to 30m.
soak: prepare
	$(STOP_SERVERS); \
	BINLOGMQ_SOAK_DURATION=$(DURATION) go test -tags integration,bench -count=1 -v -timeout 0 -run TestSoak ./test/e2e/lifecycle

# Removes safety checks one at a time, and expects tests to fail. MUTANTS=regexp selects some.
mutants:
	testenv/prepare.sh test-full
	testenv/servers.sh fetch
	$(STOP_SERVERS); \
	go run ./tools/mutation -run '$(MUTANTS)'

# Runs each fuzz target of PACKAGES for FUZZTIME, which is a count or a duration.
FUZZTIME ?= 100000x
PACKAGES ?= ./...
fuzz:
	tools/fuzz.sh $(FUZZTIME) $(PACKAGES)

# Brokers need the JVM's optimizing compiler here, which tests turn off.
bench bench-peers: export BINLOGMQ_JVM_FLAGS := -XX:+UseSerialGC
bench bench-peers: export BINLOGMQ_TEST_BINARY := $(CURDIR)/bin/binlogmq
GO_BENCH = go test -tags bench -count=1 -v -timeout $(TEST_TIMEOUT)
BENCH_OUT = $(or $(BINLOGMQ_BENCH_OUT),bin/bench)
SAVE_FIGURES = tee -a '$(BENCH_OUT)/figures.log'

# Prints "figure NAME VALUE UNIT" lines, and each goal.
# SCENARIOS=regexp selects scenarios. test/bench/doc.go lists them and the other settings.
bench: prepare build
	testenv/prepare.sh bench
	mkdir -p '$(BENCH_OUT)'
	$(STOP_SERVERS); \
	$(GO_BENCH) $(if $(SCENARIOS),-run 'TestScenarios/($(SCENARIOS))') ./test/bench | $(SAVE_FIGURES)
	$(STOP_SERVERS); \
	$(GO_BENCH) -tags integration,bench -p 1 -run 'Test(Repair|Example)Cost/($(SCENARIOS))' ./test/e2e/verify ./test/consumers | $(SAVE_FIGURES)
	$(if $(SCENARIOS),,go test -run '^$$' -bench . -benchmem ./...)

# Compares with Maxwell, Debezium and Canal.
bench-peers: prepare build
	mkdir -p '$(BENCH_OUT)'
	$(STOP_SERVERS); \
	(cd test/bench/peers && $(GO_BENCH) -run '/($(SCENARIOS))') | $(SAVE_FIGURES)

# Writes the latest figures of those two targets into docs/internals/benchmarks.md and its chart.
bench-docs:
	go run ./test/bench/report '$(BENCH_OUT)/figures.log' docs/internals/benchmarks.md docs/internals/benchmarks.svg
