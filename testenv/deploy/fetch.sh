#!/usr/bin/env bash
# Downloads a Docker engine, systemd-nspawn and a Debian 12 root file system into the cache
# directory, and prints their location. It installs no package, because that would start a service.
NAME=deploy
# shellcheck source=testenv/lib.sh
. "${BASH_SOURCE[0]%/*}/../lib.sh"

dir=$CACHE/binlogmq-tools/containers-bookworm

fetch_programs() {
  local file
  unpack_debian bookworm "$dir/tree" 'docker.io=20.10.24*' 'systemd-container=252.*' 'mmdebstrap=1.3.5*'
  mkdir "$dir/bin" "$dir/lib"
  find "$dir"/tree/usr/{bin,sbin} \( -name 'docker*' -o -name 'containerd*' -o -name runc -o -name systemd-nspawn \) \
    -exec ln -sf -t "$dir/bin" {} +
  ln -s "$dir/tree/usr/sbin/xtables-nft-multi" "$dir/bin/iptables"
  ln -s "$dir/tree/usr/sbin/xtables-nft-multi" "$dir/bin/ip6tables"
  ln -s "$dir"/tree/usr/lib/*/xtables "$dir/xtables"
  # The engine executes itself, so it cannot use wrap_debian. Add only the libraries that the host lacks.
  for file in "$dir"/tree/{usr/,}lib/*-linux-gnu/*.so.* "$dir"/tree/usr/lib/*/systemd/*.so; do
    compgen -G "/lib/*-linux-gnu/${file##*/}" >/dev/null || ln -sf "$file" "$dir/lib/"
  done
}

fetch_root() {
  local uri
  read -r uri _ < <(archive_source)
  note "creating a Debian root file system"
  # The mount namespace keeps an interrupted run from leaving /dev mounted in the cache.
  # shellcheck disable=SC2016
  unshare --mount "$dir/tree/usr/bin/mmdebstrap" --variant=essential \
    --include=systemd,dbus,sudo,passwd,curl,ca-certificates,usr-is-merged,libstdc++6 \
    --setup-hook='for d in bin sbin lib lib64; do mkdir -p "$1/usr/$d"; ln -s usr/$d "$1/$d"; done' \
    bookworm "$dir/root" "deb $uri bookworm main" >"$dir/root.log" 2>&1 </dev/null ||
    tail_and_die "mmdebstrap failed" "$dir/root.log"
  rm -rf "$dir"/root/usr/share/{doc,info,locale,man}/*
}

lock "$dir.lock"
if [ ! -f "$dir/installed" ]; then
  rm -rf "$dir"
  fetch_programs
  fetch_root
  touch "$dir/installed"
fi
echo "$dir"
