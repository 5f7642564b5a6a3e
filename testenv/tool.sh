#!/usr/bin/env bash
# Installs a pinned tool into the cache directory and prints its path.
#
#   tool.sh goreleaser|helm|kubectl|kube-apiserver|etcd   from conda-forge
#   tool.sh docker-compose|postgres|redis-server          from conda-forge
#   tool.sh go|java|python                                from conda-forge, for prepare.sh
#   tool.sh opensearch                                    from conda-forge; its home directory
#   tool.sh haproxy|galera                                from Debian bookworm; galera is a library
#   tool.sh wordpress|zabbix                              from Debian bookworm; directories of PHP and SQL files
#   tool.sh mysqlrouter                                   from Debian sid
NAME=tool
here=$(cd "${BASH_SOURCE[0]%/*}" && pwd -P)
# shellcheck source=testenv/lib.sh
. "$here/lib.sh"

path=bin/${1:-}
case ${1:-} in
  goreleaser) package=goreleaser=2.11.2 ;;
  helm) package=kubernetes-helm=4.2.0 ;;
  docker-compose) package=docker-compose=2.39.2 ;;
  postgres) package=postgresql=17.10 ;;
  go) package=go-nocgo=1.26.3 ;; # only to download the release of go.mod
  python) package=python=${PYTHON#python} path=bin/$PYTHON ;;
  java) package=openjdk=25.0.2 path=lib/jvm/bin/java ;;
  kubectl) package=kubernetes-client=1.34.3 ;;
  kube-apiserver) package=kubernetes-server=1.34.3 ;;
  etcd) package=etcd=3.4.16 ;;
  redis-server) package=redis-server=8.8.0 ;;
  opensearch) package=opensearch=3.5.0 path=libexec/opensearch ;;
  haproxy) package=haproxy=2.6 debian=bookworm ;;
  mysqlrouter) package=mysql-router=9.7 debian=sid ;;
  galera) package=galera-4=26.4 debian=bookworm path=usr/lib/galera/libgalera_smm.so ;;
  wordpress) package=wordpress=6.1 debian=bookworm path=usr/share/wordpress ;;
  zabbix) package=zabbix-server-mysql=1:6.0 debian=bookworm path=usr/share/zabbix-server-mysql ;;
  *) usage ;;
esac
# PostgreSQL and OpenSearch refuse to run as root, and another user cannot read root's home directory.
if [[ $1 = postgres || $1 = opensearch ]] && [ "$(id -u)" = 0 ]; then
  CACHE=/var/cache
fi
dir=$CACHE/binlogmq-tools/${package//[=:]/-}
lock "$dir.lock"
if [ ! -f "$dir/installed" ]; then
  rm -rf "$dir"
  if [ -z "${debian:-}" ]; then
    "$here/conda.sh" "$dir" "$package"
  else
    unpack_debian "$debian" "$dir" "$package.*" # Debian serves only the newest patch release
    [ "$1" != haproxy ] || wrap_debian "$dir" "$dir/usr/sbin/$1"
    [ "$1" != mysqlrouter ] || wrap_debian "$dir" "$dir/usr/bin/$1"
  fi
  [ "$1" != opensearch ] || mkdir "$dir/$path/plugins" # it would create that at its start, perhaps as another user
  touch "$dir/installed"
fi
unlock
echo "$dir/$path"
