#!/usr/bin/env bash
# Installs missing tools with apt-get. Without root, prints the command to run instead.
#
#   prepare.sh [bench|demo|test-integration|test-apps|test-consumers|test-deploy|test-full]     the make target to prepare for (default: test-integration)
#
# If Go is missing or older than go.mod requires, it is downloaded from conda-forge into the cache
# directory. The Makefile adds it to PATH.
NAME=prepare
here=$(cd "${BASH_SOURCE[0]%/*}" && pwd -P)
# shellcheck source=testenv/lib.sh
. "$here/lib.sh"

want=${1:-test-integration}
case $want in bench | demo | test-integration | test-apps | test-consumers | test-deploy | test-full) ;; *) usage ;; esac
GO_DIR=$CACHE/binlogmq-go
PATH=$GO_DIR/bin:$PATH

missing=() # Debian packages
need() { # COMMAND PACKAGE...: unless COMMAND is there, PACKAGEs are missing
  command -v "$1" >/dev/null || missing+=("${@:2}")
}
java_is_new() { # 17 or newer, with the compiler that runs programs from source
  command -v javac >/dev/null && [ "$("$JAVA" -version 2>&1 | sed -n '1s/[^"]*"\([0-9]*\).*/\1/p')" -ge 17 ] 2>/dev/null
}
go_is_new() {
  local wanted have
  wanted=$(sed -n 's/^go //p' "${here%/*}/go.mod")
  have=$(cd / && GOTOOLCHAIN=local go env GOVERSION 2>/dev/null | sed 's/^go//; s/[^0-9.].*//')
  [ -n "$have" ] && [ "$(printf '%s\n' "$wanted" "$have" | sort -V | head -n 1)" = "$wanted" ]
}

fetch_go() {
  local series
  series=$(sed -n 's/^go \([0-9]*\.[0-9]*\).*/\1/p' "${here%/*}/go.mod")
  lock "$CACHE/binlogmq-go.lock"
  if ! go_is_new; then
    rm -rf "$GO_DIR"
    "$here/conda.sh" "$GO_DIR/tree" "go=$series"
    mkdir "$GO_DIR/bin"
    ln -s ../tree/bin/go ../tree/bin/gofmt "$GO_DIR/bin/"
    # The race detector needs cgo, and conda-forge's build defaults to conda's own C compiler.
    printf '\n%s\n' CC=gcc CXX=g++ CGO_ENABLED=1 >>"$GO_DIR/go.env"
    cat "$GO_DIR/tree/go/go.env" >>"$GO_DIR/go.env"
    mv "$GO_DIR/go.env" "$GO_DIR/tree/go/go.env"
    hash -r
    go_is_new || die "the downloaded Go is older than go.mod requires; install Go manually"
  fi
  unlock
}

need git git
need make make
need curl curl ca-certificates
need flock util-linux
need setsid util-linux
need mvn maven
java_is_new || missing+=(default-jdk-headless)
if [ "$want" != demo ] || ! command -v micromamba >/dev/null; then
  need python3 python3
  python3 -c 'import ensurepip, venv' 2>/dev/null || missing+=(python3-venv)
fi
if [ "$want" = bench ]; then
  need valgrind valgrind
fi
if [ "$want" = test-full ]; then
  need npm npm
  need systemd-analyze systemd
fi
if [ "$want" = test-apps ] || [ "$want" = test-full ]; then
  php --ri mysqli >/dev/null 2>&1 || missing+=(php-cli php-mysql)
  need sysbench sysbench
fi
if [ "$want" = test-deploy ]; then
  need ip iproute2
  need pgrep procps
  need zstd zstd
  [ "${IMAGES:-}" != official ] || need skopeo skopeo
elif [ "$want" != demo ]; then
  need zstd zstd
  need pt-table-checksum percona-toolkit
fi
if [ "$want" = test-integration ] || [ "$want" = test-full ]; then
  need "${BINLOGMQ_TEST_CHROMIUM:-chromium}" chromium
  need gcc gcc libc6-dev # the race detector
  need shellcheck shellcheck
fi

if [ ${#missing[@]} -gt 0 ]; then
  if [ "$(id -u)" != 0 ]; then
    note "missing: ${missing[*]}; as root run:"
    echo "apt-get update && apt-get install -y --no-install-recommends ${missing[*]}" >&2
    exit 1
  fi
  note "installing ${missing[*]}"
  export DEBIAN_FRONTEND=noninteractive
  log=$(mktemp)
  { apt-get -q -o Acquire::Retries=3 update && apt-get -q -o Acquire::Retries=3 install -y --no-install-recommends "${missing[@]}"; } >"$log" 2>&1 </dev/null ||
    tail_and_die "apt-get failed" "$log"
  rm -f "$log"
  java_is_new || die "Java 17 or later is required; install it and set JAVA_HOME"
fi
go_is_new || fetch_go
