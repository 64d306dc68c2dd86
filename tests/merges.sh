#!/bin/bash
# How soon the ranges of a dropped table go. Three nodes hold a table in 100 ranges that are too large to merge. It is dropped, and
# the script prints when its space was freed and when its ranges were gone. A client writes to the table before it all the time.
# With OLD, the cluster begins with that release, and is upgraded node by node first.
#
#   [QUORATE=PATH] [OLD=PATH] tests/merges.sh
set -euo pipefail
cd "$(dirname "$0")/.."
. benches/nodes.sh
new=$quorate quorate=${OLD:-$quorate}

ranges() { sql 1 'SELECT count(*) FROM quorate.ranges'; }
has_merged() { [ "$(ranges)" -lt "$1" ]; }
is_upgraded() { [ "$(sql "$1" 'SHOW cluster_version')" -ge 4 ]; }

three_nodes
sql 1 'CREATE TABLE kept (id serial PRIMARY KEY)'
sql 1 'CREATE TABLE dropped (id int PRIMARY KEY, data text)'
sql 1 "ALTER TABLE dropped SPLIT AT VALUES $(seq -s, -f '(%g)' 100 100 9900)"
sql 1 "INSERT INTO dropped SELECT n, repeat('x', 3000) FROM generate_series(0, 9999) AS n"

if [ -n "${OLD:-}" ]; then
  quorate=$new
  for n in 1 2 3; do
    stop "$n"
    start "$n"
    await is_healthy "$n"
  done
  await is_upgraded 1
fi

for setting in range_size=1MB retention=20s merge_after=5s; do "$quorate" cluster settings --set "$setting" "$dir/n1" >/dev/null; done
sleep 12
before=$(ranges)
echo "$before ranges"

write() {
  until [ -e "$dir/done" ]; do
    sql 2 'INSERT INTO kept DEFAULT VALUES' && echo >>"$dir/written"
    sleep 0.2
  done
}
write 2>"$dir/errors" &
writer=$!

sql 1 'DROP TABLE dropped'
dropped=$EPOCHREALTIME
await has_merged "$before"
freed=$EPOCHREALTIME
echo "freed, and the first range merged: $(since "$dropped") after the drop, with a retention of 20 s"
await has_merged 5
echo "all $((before - 4)) ranges gone: $(since "$freed") later"

touch "$dir/done"
wait "$writer"
cat "$dir/errors"
[ ! -s "$dir/errors" ]
[ "$(sql 3 'SELECT count(*) FROM kept')" = "$(wc -l <"$dir/written")" ]
await is_healthy 3
echo passed
