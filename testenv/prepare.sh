#!/usr/bin/env bash
# Installs missing tools with apt-get. Without root, prints the command to run instead.
#
#   prepare.sh [bench|demo|test-integration|test-apps|test-consumers|test-deploy|test-full]     the make target to prepare for (default: test-integration)
#
# Debian has no Go as new as go.mod requires, no Java 25, and not the Python of .python-version.
# Those that the machine lacks are downloaded into the cache directory.
NAME=prepare
here=$(cd "${BASH_SOURCE[0]%/*}" && pwd -P)
# shellcheck source=testenv/lib.sh
. "$here/lib.sh"

want=${1:-test-integration}
case $want in bench | demo | test-integration | test-apps | test-consumers | test-deploy | test-full) ;; *) usage ;; esac
go_version=$(sed -n 's/^go //p' "${here%/*}/go.mod")

missing=() # Debian packages
need() { # COMMAND PACKAGE...: unless COMMAND is there, PACKAGEs are missing
  command -v "$1" >/dev/null || missing+=("${@:2}")
}
java_is_new() { # with the compiler, for the programs of the tests
  [ "$(javac -version 2>/dev/null | sed 's/javac \([0-9]*\).*/\1/')" -ge 25 ] 2>/dev/null
}
python_is_new() { "$PYTHON" -c 'import ensurepip, venv' 2>/dev/null; }
go_is_new() {
  local have
  have=$(cd / && GOTOOLCHAIN=local go env GOVERSION 2>/dev/null | sed 's/^go//; s/[^0-9.].*//')
  [ -n "$have" ] && [ "$(printf '%s\n' "$go_version" "$have" | sort -V | head -n 1)" = "$go_version" ]
}

link_toolchain() { # PROGRAM...
  mkdir -p "$TOOLCHAINS"
  ln -sf "$@" "$TOOLCHAINS/"
  hash -r
}

# Any go command downloads another release, and verifies its checksum.
fetch_go() {
  local go root
  go=$(command -v go || "$here/tool.sh" go)
  root=$(cd / && GOTOOLCHAIN=go$go_version "$go" env GOROOT) || die "cannot download Go $go_version; install it manually"
  link_toolchain "$root"/bin/{go,gofmt}
}

need git git
need make make
need curl curl ca-certificates
need flock util-linux
need setsid util-linux
need mvn maven
if ! command -v micromamba >/dev/null; then # see conda.sh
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
fi
go_is_new || fetch_go
if ! java_is_new; then
  java=$("$here/tool.sh" java)
  link_toolchain "$java" "${java}c"
fi
if [ "$want" != demo ] && ! python_is_new; then
  python=$("$here/tool.sh" python)
  link_toolchain "$python"
fi
