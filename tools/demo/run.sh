#!/usr/bin/env bash
# Runs "make demo": starts MySQL 8.4, Kafka, Pulsar and the demo program. On exit or Ctrl-C, it stops
# the servers and deletes their data. ONESHOT=1 verifies a fixed workload and exits.
set -euo pipefail
cd "${BASH_SOURCE[0]%/*}/../.."
export BINLOGMQ_TESTENV_DIR=$PWD/.testenv/demo

clean() {
  trap '' INT TERM
  if [ -s "$BINLOGMQ_TESTENV_DIR/binlogmq.pid" ]; then kill "$(cat "$BINLOGMQ_TESTENV_DIR/binlogmq.pid")" 2>/dev/null || true; fi
  echo "demo: stopping the servers and deleting their data"
  testenv/servers.sh down
}
trap clean EXIT
trap 'exit 130' INT TERM

mkdir -p "$BINLOGMQ_TESTENV_DIR"
CGO_ENABLED=0 go build -o "$BINLOGMQ_TESTENV_DIR/demo" ./tools/demo
echo "demo: starting MySQL, Kafka and Pulsar"
testenv/servers.sh up mysql84 kafka pulsar | tee "$BINLOGMQ_TESTENV_DIR/addresses"
oneshot=()
[ -z "${ONESHOT:-}" ] || oneshot=(-oneshot)
"$BINLOGMQ_TESTENV_DIR/demo" -addresses "$BINLOGMQ_TESTENV_DIR/addresses" -dir "$BINLOGMQ_TESTENV_DIR" "${oneshot[@]}"
