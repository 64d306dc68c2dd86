#!/bin/bash
# Tables are created, filled and dropped on three nodes, while nodes 2 and 3 are killed in turn. Passes if every table had its
# rows, and ranges, disk, memory and open files come back to where they began. Caches and memtables must fill first, so the last three
# begin at their peaks in the first quarter of the time. The Raft log keeps its files for reuse, and has a fixed limit instead.
# Node 1 runs throughout, so that a leak shows. Needs Linux.
#
#   [QUORATE=PATH] [ROWS=100000] [SETTLE=300] tests/left-alone.sh [SECONDS]
#
# SECONDS is the time of the rounds, an hour by default. SETTLE is the longest wait for the figures afterwards.
set -euo pipefail
cd "$(dirname "$0")/.."
. benches/nodes.sh
length=${1:-3600} rows=${ROWS:-100000} settle=${SETTLE:-300}
figures=(ranges disk_kib memory_kib open_files log_kib)
# Ranges must come back exactly. The engine does not merge for less than 32 MiB, and the allocator keeps pages. The log is purged from
# 256 MiB on, and then keeps 12 files and 2 of moved entries. A file ends with the batch that takes it beyond 32 MiB.
slack=(0 $((32 << 10)) $((64 << 10)) 8 $((480 << 10)))

quietly() { sql "$@" >/dev/null 2>>"$dir/errors"; }

ranges() { sql "$1" 'SELECT count(*) FROM quorate.ranges'; }
disk_kib() { { du -sk --exclude log --exclude ballast "$dir/n$1" 2>/dev/null || true; } | cut -f1; }
log_kib() { { du -sk "$dir/n$1/log" 2>/dev/null || true; } | cut -f1; }
memory_kib() { awk '/^RssAnon/ { print $2 }' "/proc/${pids[$1]}/status"; }
open_files() { find "/proc/${pids[$1]}/fd" -mindepth 1 2>/dev/null | wc -l; }
largest() { for n in 1 2 3; do "$1" "$n"; done | sort -n | tail -n 1; } # FIGURE

# A kill may take a statement's answer away, so each can be run again.
fill() { # TABLE
  await quietly 1 "CREATE TABLE IF NOT EXISTS $1 (id int PRIMARY KEY, tag int UNIQUE, text text)"
  await quietly 1 "ALTER TABLE $1 SPLIT AT VALUES ($((rows / 2)))"
  for first in $(seq 1 10000 "$rows"); do
    await quietly 1 "INSERT INTO $1 SELECT i, -i, repeat(md5(i::text), 4)
      FROM generate_series($first, least($first + 9999, $rows)) i ON CONFLICT DO NOTHING"
  done
}

round() { # NUMBER
  local victim=$((2 + $1 % 2)) filling
  (trap - EXIT && fill "t$1") &
  filling=$!
  sleep "$((RANDOM % 3)).$((RANDOM % 10))"
  crash "$victim"
  sleep $((RANDOM % 4))
  start "$victim" --cache 16MiB
  wait "$filling"
  await is_healthy 1
  await quietly "$victim" "SELECT count(*) FROM t$1"
  holds "$victim" "SELECT count(*) = $rows AND sum(id + tag) = 0 FROM t$1" || fail "t$1 lacks rows"
  await quietly 1 "DROP TABLE IF EXISTS t$1"
}

measure() { for at in "${!figures[@]}"; do now[at]=$(largest "${figures[at]}"); done; }

is_back() {
  measure
  for at in "${!figures[@]}"; do
    [ "${now[at]}" -le $((before[at] + slack[at])) ] || return 1
  done
}

start 1 --cache 16MiB
for n in 2 3; do start "$n" --cache 16MiB --join "$("$quorate" cluster token create "$dir/n1")"; done
await is_healthy 1
for setting in retention=20s range_size=4MB merge_after=10s; do
  "$quorate" cluster settings --set "$setting" "$dir/n1" >/dev/null
done
before=("$(ranges 1)" 0 0 0 0) now=()

warm=$((SECONDS + length / 4)) end=$((SECONDS + length)) count=0
while [ "$SECONDS" -lt "$end" ]; do
  is_warming=$((count == 0 || SECONDS <= warm))
  round $((++count))
  measure
  for at in 1 2 3; do
    if ((is_warming && now[at] > before[at])); then before[at]=${now[at]}; fi
  done
  step "round $count; ${figures[*]}: ${now[*]}"
done

step "$count rounds; waiting for the cluster to clean up"
end=$((SECONDS + settle))
until is_back || [ "$SECONDS" -ge "$end" ]; do sleep 5; done
printf '%-12s %10s %10s %10s\n' 'largest' before after allowed
for at in "${!figures[@]}"; do
  printf '%-12s %10d %10d %10d\n' "${figures[at]}" "${before[at]}" "${now[at]}" $((before[at] + slack[at]))
done
is_back || fail "the cluster has not come back to where it began"
"$quorate" check "$dir/n1" >"$dir/findings" || fail "$(cat "$dir/findings")"
step passed
