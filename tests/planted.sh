#!/usr/bin/env bash
# Plants one bug after the other in the simulator, until the time is up. Fresh seeds must find each, within the number that
# tests/src/simulation/mutations states. Needs `cargo build --workspace --bin simulate`; SIMULATE names another build that can plant bugs.
#
#   [SIMULATE=PATH] tests/planted.sh SECONDS
set -euo pipefail
cd "$(dirname "$0")/.."
first=$(date +%s%3N) found=0

while [ "$SECONDS" -lt "${1:?name the seconds}" ]; do
  "${SIMULATE:-target/debug/simulate}" --jobs 1 --seeds "$first" --mutation $((first + found)) | grep -v ' ok '
  found=$((found + 1))
done
echo "$found planted bugs were found"
