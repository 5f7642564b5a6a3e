#!/usr/bin/env bash
# Prepares the images that the Dockerfile and docker-compose.yml name.
#
#   images.sh official DIR        downloads each as DIR/NAME.tar
#   images.sh stand-in DIR ROOT   writes a build context DIR/NAME for each, and their base DIR/base
#
# DIR/tags lists "NAME TAG" lines. A stand-in runs a test server with the user, paths and variables
# of the official image. Run this from the root of the checkout.
NAME=images
# shellcheck source=testenv/lib.sh
. testenv/lib.sh

[ $# -ge 2 ] || usage
dir=$2
link() { cp -alT "$1" "$2" 2>/dev/null || cp -aT "$1" "$2"; }
link_jars() { # CLASSPATH DIR: the numbers keep the order
  local jar n=1000
  mkdir -p "$2"
  for jar in ${1//:/ }; do link "$jar" "$2/$((n++))-${jar##*/}"; done
}

# Copies the host's compiled packages for the Dockerfile's flags, which saves a cold build in each run.
# A cache entry is an output file, ID-d, and an index file that contains its ID.
copy_build_cache() ( # DIR
  outputs=$(CGO_ENABLED=0 go list -trimpath -deps -export -f '{{.Export}}' ./cmd/binlogmq | grep -o '../[0-9a-f]*-d$')
  mkdir "$1"
  cd "$(go env GOCACHE)"
  { echo "$outputs" && grep -rlF --include='*-a' "$(cut -c4-67 <<<"$outputs")" .; } | xargs cp --parents -t "$1"
)

stand_ins() { # ROOT
  local opt=$dir/base/opt path
  cp -r testenv/deploy/standin/. "$dir"
  link "$1" "$dir/base"
  link "$(realpath "$(go env GOROOT)")" "$opt/go"
  rm -rf "$opt"/go/{api,test,src/cmd}
  copy_build_cache "$opt/go-build"
  path=$(realpath "$(command -v java)")
  mkdir "$opt/java"
  tar -C "${path%/bin/java}" -ch --exclude=src.zip --ignore-failed-read bin conf lib | tar -x -C "$opt/java"
  path=$(testenv/mysql.sh bin mysql97)
  link "$path/../tree" "$opt/mysql"
  path=$(testenv/kafka.sh lib)
  link "$path" "$opt/kafka-libs"
  path=$(testenv/pulsar.sh classpath)
  link_jars "$path" "$opt/pulsar-libs"
  path=$(testenv/java.sh classpath org.apache.pulsar:pulsar-client-tools:4.0.8)
  link_jars "$path" "$opt/pulsar-client-libs"
}

mkdir "$dir"
{ grep -o 'golang:[^ ]*' Dockerfile && sed -n 's/^ *image: \(.*:.*\)/\1/p' docker-compose.yml; } |
  while read -r tag; do echo "$(basename "${tag%:*}") $tag"; done >"$dir/tags"
if [ "$1" = official ]; then
  while read -r name tag; do skopeo copy "docker://$tag" "docker-archive:$dir/$name.tar:$tag"; done <"$dir/tags"
else
  stand_ins "$3"
fi
