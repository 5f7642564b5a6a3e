#!/usr/bin/env bash
# Runs test/deploy in its own network, mount and process namespaces. Needs root.
#
#   run.sh stand-in|official [TEST-FLAG...]
#
# The test cannot reach the network or the host's Docker engine, so all downloads happen first.
# When the test ends, the kernel removes its processes, mounts and firewall rules.
NAME=deploy
cd "${BASH_SOURCE[0]%/*}/../.." || exit
# shellcheck source=testenv/lib.sh
. testenv/lib.sh

case ${1:-} in stand-in | official) ;; *) usage ;; esac
[ "$(id -u)" = 0 ] || die "a Docker engine and systemd need root; run: sudo make test-deploy"

tools=$(testenv/deploy/fetch.sh)
compose=$(testenv/tool.sh docker-compose)
testenv/tool.sh goreleaser >/dev/null
go mod download

# In the cache directory, images can share files with the test servers through hard links.
work=$(mktemp -d "$CACHE/binlogmq-deploy-XXXXXX")
clean_up() {
  rm -rf "$work"
  find /sys/fs/cgroup -depth -type d -path "*/${work##*/}*" -delete
}
trap clean_up EXIT
trap 'exit 130' HUP INT TERM

mkdir -p "$work"/{checkout,client/cli-plugins,tmp}
ln -s "$compose" "$work/client/cli-plugins/"
ln -s "$tools" "$work/tools"
# The test edits the configuration, so it gets a copy of the checkout.
git ls-files -z --cached --others --exclude-standard | tar -c --null --ignore-failed-read -T - | tar -x -C "$work/checkout"
testenv/deploy/images.sh "$1" "$work/images" "$tools/root"
go test -c -vet=off -ldflags=-w -tags integration,deploy -o "$work/test" ./test/deploy

unset "${!DOCKER_@}" "${!COMPOSE_@}" "${!BUILDX_@}" "${!BUILDKIT_@}" {http,https,all}_proxy {HTTP,HTTPS,ALL}_PROXY
export BINLOGMQ_DEPLOY_DIR=$work DOCKER_CONFIG=$work/client DOCKER_HOST=unix:///run/test-engine.sock DOCKER_BUILDKIT=1 COMPOSE_BAKE=false
export PATH=$tools/bin:$PATH LD_LIBRARY_PATH=$tools/lib XTABLES_LIBDIR=$tools/xtables
# The shell stays as process 1, to reap orphans.
TMPDIR=$work/tmp unshare --net --pid --mount-proc --kill-child \
  bash -ec 'mount -t tmpfs tmpfs /run; ip link set lo up; "$@"; exit' bash "$work/test" "${@:2}"
