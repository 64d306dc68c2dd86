#!/usr/bin/env bash
# Runs one of the tests of ops/ in this folder. It gets namespaces of its own: its network leads nowhere, and no process outlives it.
#
#   [QUORATE=PATH] [PYTHON=PATH] tests/deploy/run.sh balancer|compose|chart|rollout
#
# Needs root, Debian's bubblewrap and iproute2, and a Python with psycopg[binary,pool]. The head of each test names its further programs.
set -euo pipefail
cd "$(dirname "$0")/../.."
if [ -z "${IN_NAMESPACE:-}" ]; then
  if [ -z "${QUORATE:-}" ]; then cargo build --release --quiet --package quorate-cli; fi
  IN_NAMESPACE=1 QUORATE=${QUORATE:-$PWD/target/release/quorate} \
    exec unshare --net --pid --mount-proc --kill-child tests/deploy/run.sh "$@"
fi
. benches/panics.sh
mount -t tmpfs tmpfs /run
work=$(mktemp -d "${TMPDIR:-/var/tmp}/$1.XXXXXX")
# No settings of the caller, such as a proxy or a kubeconfig, reach the programs.
if env -i PATH="$PATH" HOME="$work" QUORATE="$(realpath "$QUORATE")" "${PYTHON:-python3}" -B -u "tests/deploy/$1.py" && ! has_panicked "$work"; then
  rm -rf "$work"
else
  echo "failed; the logs are in $work" >&2 && exit 1
fi
