#!/usr/bin/env bash
# Manages the servers that tests share. Their data is in $BINLOGMQ_TESTENV_DIR (default: .testenv).
# Tests start the servers they need automatically. Each part of make test-full has its own, in part-NAME.
#
#   servers.sh up KIND...        start servers and print "KIND ADDRESS" for each;
#                                KIND is kafka, pulsar, zookeeper, registry or a kind of mysql.sh
#   servers.sh status            list the servers
#   servers.sh down              kill all servers, shared and private, and delete their data
#   servers.sh fetch [KIND...]   only download; by default the servers of make test-integration, or those of
#                                make test-full if BINLOGMQ_TEST_FULL=1
NAME=servers
here=$(cd "${BASH_SOURCE[0]%/*}" && pwd -P)
# shellcheck source=testenv/lib.sh
. "$here/lib.sh"

ALL=(mysql mysql57 mysql8020 mysql84 mariadb kafka pulsar zookeeper registry)
[ "${BINLOGMQ_TEST_FULL:-}" != 1 ] || ALL+=(mysql97 mysql56 mariadb11 mariadb114 mariadb102)
STATE=${BINLOGMQ_TESTENV_DIR:-${here%/*}/.testenv}

# Which script a server directory belongs to.
script_of() { # DIR
  if [ -f "$1/my.cnf" ]; then echo mysql.sh
  elif [ -f "$1/cluster" ]; then echo kafka.sh
  elif [ -f "$1/start.args" ] || [ -f "$1/brokers" ]; then echo pulsar.sh
  elif [ -f "$1/registry.port" ]; then echo registry.sh
  elif [ -f "$1/ports" ]; then echo zookeeper.sh; fi
}

up() { # KIND
  local dir=$STATE/shared/$1
  export BINLOGMQ_SHARED_SERVER=1 # see tools/suite/leftovers.go
  # As the Go helper does: one starts, the others wait.
  lock "$STATE/$1.lock"
  case $1 in
    kafka) "$here/kafka.sh" start 0 "$dir" ;;
    pulsar) "$here/pulsar.sh" start 0 0 "$dir" ;;
    registry) "$here/registry.sh" start "$dir" ;;
    zookeeper) "$here/zookeeper.sh" start 0 "$dir" ;;
    *) "$here/mysql.sh" start "$1" 0 "$dir" ;;
  esac | sed "s/^/$1 /"
  unlock
}

fetch() { # KIND
  case $1 in
    kafka | pulsar | zookeeper | registry) "$here/$1.sh" fetch ;;
    *) "$here/mysql.sh" fetch "$1" ;;
  esac
}

down() {
  local dir script failed=0
  for dir in "$STATE"/{,part-*/}{shared,private}/*; do
    [ -d "$dir" ] || continue
    script=$(script_of "$dir")
    if [ -z "$script" ]; then rm -rf -- "$dir"
    else "$here/$script" wipe "$dir" || failed=1; fi
  done
  [ $failed = 0 ] || die "some servers could not be stopped"
  rm -rf -- "$STATE"
}

status() {
  local dir pid state
  for dir in "$STATE"/{,part-*/}{shared,private}/*; do
    [ -d "$dir" ] || continue
    state=down
    for pid in "$dir"/{,*/}{server.pid,pid}; do
      if [ -s "$pid" ] && grep -qsF -- "$dir" "/proc/$(cat "$pid")/cmdline"; then state="up, pid $(cat "$pid")"; fi
    done
    echo "${dir#"$STATE"/}: $state"
  done
}

command=${1:-}
[ $# -eq 0 ] || shift
case $command in
  up) for kind in "$@"; do up "$kind"; done ;;
  fetch) for kind in "${@:-${ALL[@]}}"; do fetch "$kind"; done ;;
  down) down ;;
  status) status ;;
  *) usage ;;
esac
