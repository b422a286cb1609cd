# What the scripts that run a real Nomad share. They source this file, and get the variables nomad (its program, installed if
# NOMAD names none), program (raftsim, built if it is missing) and work (a directory that is deleted at the exit).
set -euo pipefail

version=1.11.3
here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
program=${TESTED_PROGRAM:-$here/../../../src/RaftSim.Cli/bin/Debug/net11.0/raftsim}
work=$(mktemp -d)
trap 'kill $(jobs -p) 2> /dev/null || true; wait; rm -rf "$work"' EXIT
export CHECKPOINT_DISABLE=1 PYTHONDONTWRITEBYTECODE=1

fail() { echo "$*" >&2; exit 1; }

packages=()
[ -n "${NOMAD:-}" ] || packages+=("nomad=$version")
python3 -c 'import ssl, sys; sys.exit(sys.version_info < (3, 9))' 2> /dev/null || packages+=(python)
if [ "${#packages[@]}" -gt 0 ]; then
  command -v micromamba > /dev/null \
    || fail "micromamba is missing. Install it, or have Python 3.9 and name the program of Nomad $version in NOMAD."
  micromamba create --quiet --yes --prefix "$work/tools" --override-channels --channel conda-forge "${packages[@]}"
  PATH=$work/tools/bin:$PATH
fi

nomad=$(command -v "${NOMAD:-nomad}") || fail "NOMAD \"$NOMAD\": must name a program"
found=$("$nomad" version | sed -n 1p)
[[ "$found" =~ ^"Nomad v$version"($|[^0-9]) ]] || fail "$nomad is \"$found\", but the tests are for Nomad $version"
[ -f "$program" ] || dotnet build "$here/../../../src/RaftSim.Cli" -nologo -v quiet
