#!/usr/bin/env bash
# Boots systemd in a root file system, on the caller's network.
#
#   boot.sh ROOT CGROUP
set -euo pipefail

# systemd-nspawn takes over its control group, so give it a new one below the caller's.
while IFS=: read -r _ controller path; do
  case $controller in
    name=systemd) tree=/sys/fs/cgroup/systemd ;;
    '') tree=$(findmnt --first-only -n -t cgroup2 -o TARGET) || continue ;;
    *) continue ;;
  esac
  mkdir -p "$tree$path/$2"
  echo $$ >"$tree$path/$2/cgroup.procs"
done <<<"$(</proc/$$/cgroup)"
exec systemd-nspawn --quiet --register=no --keep-unit --link-journal=no --resolv-conf=off --console=pipe --boot --directory "$1"
