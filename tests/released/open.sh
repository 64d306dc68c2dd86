#!/usr/bin/env bash
# The directories and the backups in this folder give the answers of their releases, and the command has the flags of each.
# shell/tests/faults/released.rs asks the same of the tests' own build.
#
#   [QUORATE=PATH] tests/released/open.sh
set -euo pipefail
cd "$(dirname "$0")/../.."
. benches/nodes.sh

unpack() { stop_all && rm -rf "$dir"/n? && tar -xf "tests/released/$1" -C "$dir"; }
answers() { # ARCHIVE [LINES]: those of the archive's release, without these lines
  local folder
  folder=$(dirname "tests/released/$1")
  psql -XqAt "$(url 1)" -f "$folder/ask.sql" | diff <(grep -vxF "${2:-no line}" "$folder/answers.txt") -
  step "$1"
}
one_node() { # ARCHIVE
  unpack "$1" && mv "$dir/one" "$dir/n1"
  start 1
  answers "$1"
}
cluster() { # ARCHIVE PORT [LINE]: the nodes look for each other on the ports above this one
  unpack "$1" && mv "$dir"/c/n? "$dir"
  for n in 1 2 3; do node_port=$2 launch "$n"; done
  for n in 1 2 3; do await holds "$n" 'SELECT true'; done
  answers "$1" "${3:-}"
}
backup() { # ARCHIVE FOLDER: it was made before a transaction was prepared, and holds no slot
  unpack "$1"
  "$quorate" restore "$dir/$2" "$dir/n1"
  rm -r "${dir:?}/$2"
  start 1
  answers "$1" $'left open\noutward'
}

one_node format1-one-node.tar.xz
cluster format1-three-nodes.tar.xz 7220 second2
one_node a69c219/format2-one-node.tar.xz
cluster a69c219/format2-three-nodes.tar.xz 7050
one_node bb6cd4dd/format2-one-node.tar.xz
one_node 1aeb4bc3/format2-one-node.tar.xz
one_node 3d2776f9/format2-one-node.tar.xz
backup bb6cd4dd/backup-store.tar.xz store
backup 1aeb4bc3/backup-store.tar.xz backup-store
backup 3d2776f9/backup-store.tar.xz backup-store

tests/released/flags.sh "$quorate" >"$dir/flags"
if grep -vxFf "$dir/flags" tests/released/flags.txt tests/released/*/flags.txt; then fail 'these flags are gone'; fi
step 'seven directories and three backups give their answers, and no flag is gone'
