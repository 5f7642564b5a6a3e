#!/usr/bin/env bash
# Installs packages from conda-forge into a directory.
#
#   conda.sh DIR PACKAGE=VERSION...
#
# Uses micromamba if it is installed, and py-rattler from PyPI otherwise.
# The packages record their location, so DIR cannot be moved afterwards.
NAME=conda
here=$(cd "${BASH_SOURCE[0]%/*}" && pwd -P)
# shellcheck source=testenv/lib.sh
. "$here/lib.sh"

[ $# -ge 2 ] || usage
if command -v micromamba >/dev/null; then
  installer=(micromamba create -q -y --override-channels -c conda-forge -p)
else
  # With the system's Python, because the tests' own may come from conda-forge.
  installer=(env BINLOGMQ_PYTHON=python3 "$here/python.sh" run py-rattler==0.30.2 "$here/conda_install.py")
fi
log=$(mktemp)
trap 'rm -f "$log"' EXIT
note "downloading ${*:2}"
with_retries "$log" "${installer[@]}" "$@" || tail_and_die "cannot install ${*:2}" "$log"
