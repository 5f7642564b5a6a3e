#!/usr/bin/env bash
# Runs an in-memory Apicurio schema registry for tests, without containers.
#
#   registry.sh start DIR    start it unless it runs, and print the URL of its Confluent API
#   registry.sh wipe DIR     kill it and delete DIR
#   registry.sh fetch        only download it
#
# Like Confluent's registry, it requires BACKWARD compatibility by default.
# Requires Java 25 and Maven.
NAME=registry
# shellcheck source=testenv/lib.sh
. "${BASH_SOURCE[0]%/*}/lib.sh"

VERSION=2.3.1.Final
SHA256=be3a1b4358cf0e4a1b11a8a4dca04ea9c25f575fb70a9fc93d3f2df0f8fbbfd8
HOME_DIR=$CACHE/apicurio-registry/$VERSION
APP=$HOME_DIR/apicurio-registry-app-$VERSION
START_TIMEOUT=${START_TIMEOUT:-600}

fetch() {
  [ ! -e "$HOME_DIR/complete" ] || return 0
  need_java
  lock "$HOME_DIR/lock"
  if [ ! -e "$HOME_DIR/complete" ]; then
    note "downloading Apicurio Registry $VERSION with Maven"
    (cd "$HOME_DIR" && maven mvn.log dependency:copy -DoutputDirectory=. "-Dartifact=io.apicurio:apicurio-registry-app:$VERSION:tar.gz:all") ||
      tail_and_die "the download failed" "$HOME_DIR/mvn.log"
    sha256sum --check --status <<<"$SHA256  $APP-all.tar.gz" || die "$APP-all.tar.gz has the wrong checksum"
    tar -xzf "$APP-all.tar.gz" -C "$HOME_DIR"
    rm "$APP-all.tar.gz"
    touch "$HOME_DIR/complete"
  fi
  unlock
}

start() { # DIR
  local port url deadline=$((SECONDS + START_TIMEOUT))
  fetch
  cd "$1"
  [ -s registry.port ] || free_port "$1" >registry.port
  port=$(cat registry.port)
  url=http://127.0.0.1:$port/apis/ccompat/v6
  if ! pid_of server.pid "-Djava.io.tmpdir=$1" >/dev/null; then
    # shellcheck disable=SC2086
    launch server.pid server.log "${JAVA[@]}" -Xmx256m $JVM_FLAGS "-Djava.io.tmpdir=$1" -Dquarkus.log.level=WARN \
      -Dquarkus.http.host=127.0.0.1 "-Dquarkus.http.port=$port" -Dregistry.rules.global.compatibility=BACKWARD -jar "$APP-runner.jar"
  fi
  # The first registration creates the ID sequences, which fails if several race.
  until curl --noproxy '*' -fs -m 60 -o /dev/null -H 'Content-Type: application/json' -d '{"schema":"\"int\""}' "$url/subjects/ready/versions"; do
    [ -d "/proc/$(cat server.pid)" ] || tail_and_die "the registry did not start" server.log
    [ $SECONDS -lt $deadline ] || tail_and_die "the registry is not ready after $START_TIMEOUT s" server.log
    sleep 0.5
  done
  echo "$url"
}

wipe() { # DIR
  [ -f "$1/registry.port" ] || die "$1 is not a server directory"
  signal_process KILL "$1/server.pid" "-Djava.io.tmpdir=$1"
  await_end "$1/server.pid" "-Djava.io.tmpdir=$1" 120 || die "the registry did not end within 120 s"
  rm -rf -- "$1"
}

case ${1:-}:$# in
  fetch:1) fetch ;;
  start:2) mkdir -p "$2"; start "$(cd "$2" && pwd -P)" ;;
  wipe:2) [ ! -d "$2" ] || wipe "$(cd "$2" && pwd -P)" ;;
  *) usage ;;
esac
