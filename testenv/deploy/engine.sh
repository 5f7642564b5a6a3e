#!/usr/bin/env bash
# Runs dockerd with the given arguments, in its own mount and cgroup namespaces.
set -euo pipefail
[ "${1:-}" = --unshared ] || exec unshare --mount --cgroup "$0" --unshared "$@"
shift

# BuildKit creates its control groups at the root of a hierarchy. After a new mount,
# that root is the caller's group, so the caller's limits apply.
while read -r _ tree type options _; do
  [ "$type" = cgroup ] || continue
  umount "$tree"
  mount -t cgroup -o "$options" cgroup "$tree"
done <<<"$(</proc/mounts)"
# containerd would leave a directory in the host's /opt.
mount -t tmpfs tmpfs /opt
exec dockerd "$@"
