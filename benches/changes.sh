#!/usr/bin/env bash
# Measures the read of changes, undo, the space of a dropped table, and the cost of a feed, on one node.
#
#   benches/changes.sh [--rows 10000000] [--only table|feed] [--seconds 10] [--runs 3]
#
# table: loads `big` with a retention of 20 s, changes 1,000 rows spread over it, reads these changes (also after a restart), undoes
# them, drops the table, and looks at the disk for two minutes. The Raft log, whose files are recycled, is not counted.
# feed: TPC-C with and without `quorate changes` beside it, in turns; medians.
set -euo pipefail
cd "$(dirname "$0")/.."

rows=10000000 only=all seconds=10 runs=3 warehouses=1 clients=8
while [ $# -gt 0 ]; do
  case $1 in
    --rows) rows=$2 ;; --only) only=$2 ;; --seconds) seconds=$2 ;; --runs) runs=$2 ;;
    *) echo "unknown option $1" >&2; exit 2 ;;
  esac
  shift 2
done
source benches/servers.sh

url=postgres://root@127.0.0.1:$((ports + 1))/postgres
sql() { psql -qAt -v ON_ERROR_STOP=1 "$url" -c "$1"; }
timed() { # LABEL STATEMENT
  psql -qAt -v ON_ERROR_STOP=1 "$url" -c '\timing on' -c "$2" | awk -v label="$1" '/^Time/ { printf "%-44s %9.1f ms\n", label, $2 }'
}
disk() { printf '%-44s %9.1f MiB\n' "disk $1" "$(du -sk "$dir/q1/state" | awk '{ print $1 / 1024 }')"; }
fill() { # TABLE ROWS
  sql "create table $1 (id bigint primary key, t text, n int)"
  sql "insert into $1 select i, md5(i::text) || md5((-i)::text), i % 1000 from generate_series(1, $2) i"
}

table() {
  quorate_node 1 --retention 20s && answers 1
  fill kept $((rows / 10))
  sleep 20
  disk "before the load"
  fill big "$rows"
  sleep 20
  disk "after the load"
  local before commit loaded
  loaded=$({ du -sk "$dir/q1/state" 2>/dev/null || true; } | cut -f1)
  before=$(sql "select quorate.create_cursor('bench')")
  sql "update big set n = -1 where id in (select i * $((rows / 1000)) from generate_series(1, 1000) i)"
  commit=$(sql "select max(commit_id) from quorate.changes($before)")
  timed "count of all rows" "select count(*) from big"
  timed "1,000 changes" "select count(*) from quorate.changes($before)"
  stop_all
  quorate_node 1 && answers 1
  sql "select 1 from big limit 1" >/dev/null
  timed "the same after a restart" "select count(*) from quorate.changes($before)"
  [ "$(sql "select count(*) from quorate.changes($before)")" = 1000 ]
  timed "UNDO of them" "undo transaction $commit"
  [ "$(sql "select count(*) from big where n = -1")" = 0 ]
  sql "drop table big"
  timed "UNDROP" "undrop table big"
  sql "select quorate.drop_cursor('bench')" >/dev/null
  sql "drop table big"
  for waited in 30 60 90 120; do
    sleep 30
    disk "$waited s after DROP"
  done
  [ "$(du -sk "$dir/q1/state" | cut -f1)" -lt $((loaded / 2)) ]
  stop_all
  rm -r "$dir/q1"
}

feed() {
  quorate_node 1 && answers 1
  load "$url"
  local run kind reader ticks orders
  for run in $(seq "$runs"); do
    for kind in alone feed; do
      reader=
      if [ $kind = feed ]; then
        "$quorate" changes -q "$url" >"$dir/lines" &
        reader=$!
      fi
      ticks=$(cpu_ticks)
      orders=$(tpcc "$url" prepared "$run" 0)
      echo "$orders" >>"$dir/$kind.orders"
      awk -v t=$(($(cpu_ticks) - ticks)) -v o="$orders" -v s="$seconds" 'BEGIN { print t * 10 / (o * s / 60) }' >>"$dir/$kind.cpu"
      if [ -n "$reader" ]; then kill "$reader"; wait "$reader"; fi
    done
  done
  echo "TPC-C beside a feed: new orders $(ratio "$(median <"$dir/feed.orders")" "$(median <"$dir/alone.orders")")," \
    "the node's CPU time for each $(ratio "$(median <"$dir/feed.cpu")" "$(median <"$dir/alone.cpu")") of that without"
}

if [ "$only" != feed ]; then table; fi
if [ "$only" != table ]; then feed; fi
