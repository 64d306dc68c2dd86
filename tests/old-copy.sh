#!/bin/bash
# Puts a node of three back from a copy of its directory, takes `state/` from another, and times how soon each is found and
# replaced. Takes about a minute. See benches/nodes.sh for QUORATE and PORT.
#
# With QUORATE_OLD_BINARY=PATH the cluster begins with that release. The copy is then of its time, and `state/` is lost while
# two nodes still run it.
set -euo pipefail
cd "$(dirname "$0")/.."
# shellcheck source=benches/nodes.sh
source benches/nodes.sh

new=$quorate
quorate=${QUORATE_OLD_BINARY:-$new}
rows=0

says() { grep -q "$2" "$dir/n$1.log"; }
write() { # NODE
  await sql "$1" "INSERT INTO t SELECT n FROM generate_series($rows, $rows + 999) AS n WHERE true ON CONFLICT DO NOTHING" 2>/dev/null
  rows=$((rows + 1000))
}
restart() { crash "$1" && start "$1"; }
rejoins() { # NODE WHAT
  local began=$EPOCHREALTIME found
  launch "$1"
  await says "$1" 'is only a gateway'
  found=$(since "$began")
  await says "$1" "node $1 had lost data"
  await replaced "$1" "$1"
  await is_healthy "$1"
  echo "$2: found after $found, three replicas again after $(since "$began")"
  await holds "$1" "SELECT count(*) = $rows FROM t"
}

start 1
join 2 1
join 3 1
await replaced 1 0
sql 1 'CREATE TABLE t (id int PRIMARY KEY)'
write 1
crash 2
cp -a "$dir/n2" "$dir/copy"
start 2
write 1

quorate=$new
restart 3
write 3
crash 3
rm -r "$dir/n3/state"
rejoins 3 'lost state'

restart 1
restart 2
await holds 1 "SELECT current_setting('cluster_version')::int >= 4"
await holds 2 "SELECT current_setting('cluster_version')::int >= 4"
write 2
crash 2
rm -r "$dir/n2"
mv "$dir/copy" "$dir/n2"
rejoins 2 'old copy'
if grep -E 'lost data|diverged' "$dir/n1.log" | grep -q 'this node'; then echo 'node 1 has stopped without cause' >&2 && exit 1; fi
