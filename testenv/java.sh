#!/usr/bin/env bash
# Small Java programs, run from source, with libraries from Maven.
#
#   java.sh run GROUP:ARTIFACT:VERSION[,...] FILE.java [ARG...]      FILE names the main class
#   java.sh classpath GROUP:ARTIFACT:VERSION[,...]      print the class path; resolved once, then from the cache
#
# Needs JDK 25, and Maven for the first call with a list of libraries.
NAME=java
# shellcheck source=testenv/lib.sh
. "${BASH_SOURCE[0]%/*}/lib.sh"

FLAGS=(-XX:+UseSerialGC -XX:TieredStopAtLevel=1)

classpath() { # LIBRARIES
  local name dir library words=()
  name=$(tr -c 'A-Za-z0-9.\n' _ <<<"$1")
  [ ${#name} -le 255 ] || name=${name:0:64}-$(sha256sum <<<"$1" | cut -c1-32) # the limit of a file name
  dir=$CACHE/binlogmq-java/$name
  if ! jars_are_there "$dir"; then
    need_java
    lock "$dir/lock"
    if ! jars_are_there "$dir"; then
      note "resolving $1 with Maven"
      {
        pom java
        echo '<dependencies>'
        # Without a logger the libraries warn about that. First, so that its version of the interface counts.
        dependency org.slf4j slf4j-nop 2.0.20 </dev/null
        for library in ${1//,/ }; do
          IFS=: read -ra words <<<"$library"
          [ ${#words[@]} = 3 ] || die "'$library' is not GROUP:ARTIFACT:VERSION"
          dependency "${words[@]}" </dev/null
        done
        echo '</dependencies></project>'
      } >"$dir/pom.xml"
      maven_classpath "$dir"
    fi
    unlock
  fi
  cat "$dir/classpath"
}

# Prints the directory of a program's classes. Compiling takes longer than most programs run, so
# the classes are cached by source text, class path and Java version.
classes() { # CLASSPATH FILE
  local dir
  dir=$CACHE/binlogmq-java/classes/$({ "${JAVA[@]}" -fullversion 2>&1 && echo "$1" && cat "$2"; } | sha256sum | cut -c1-32)
  lock "$dir.lock"
  if [ ! -d "$dir" ]; then
    rm -rf "$dir.new"
    "${JAVA[@]}" "${FLAGS[@]}" -m jdk.compiler/com.sun.tools.javac.Main -encoding UTF-8 -proc:none -nowarn \
      -cp "$1" -d "$dir.new" "$2" >"$dir.log" 2>&1 </dev/null || tail_and_die "$2 does not compile" "$dir.log"
    mv "$dir.new" "$dir"
  fi
  unlock
  echo "$dir"
}

case ${1:-} in
  classpath) [ $# -eq 2 ] || usage; classpath "$2" ;;
  run) [ $# -ge 3 ] || usage
    path=$(classpath "$2")
    program=$(classes "$path" "$3")
    exec "${JAVA[@]}" "${FLAGS[@]}" "-Djava.io.tmpdir=${TMPDIR:-/tmp}" -cp "$program:$path" "$(basename "$3" .java)" "${@:4}" ;;
  *) usage ;;
esac
