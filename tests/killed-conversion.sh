#!/bin/bash
# A directory of format 1, with its first start killed before each call that syncs, renames or removes a file, until the conversion
# is over: the next start gives all answers. Needs strace.
#
#   [QUORATE=PATH] tests/killed-conversion.sh
set -euo pipefail
cd "$(dirname "$0")/.."
. benches/nodes.sh

tar -xf tests/released/format1-one-node.tar.xz -C "$dir"
for call in fsync fdatasync /^rename /^unlink; do
  for ((nth = 1; ; nth++)); do
    rm -rf "$dir/n1" && cp -r "$dir/one" "$dir/n1"
    { strace -f -o /dev/null -e "trace=$call" -e "inject=$call:signal=KILL:when=$nth" timeout 30 \
      "$quorate" start "$dir/n1" --sql-addr 127.0.0.1:0 --node-addr 127.0.0.1:0 || true; } >>"$dir/n1.log" 2>&1
    # The old state goes last.
    [ -e "$dir/n1/engine" ] || break
    start 1
    psql -X -qAt "$(url 1)" -f tests/released/ask.sql | diff - tests/released/answers.txt
    crash 1
  done
  echo "${call#/^}: whole after each of $((nth - 1)) kills"
done
