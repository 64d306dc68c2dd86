#!/usr/bin/env bash
# Measures the repair of a damaged table file, on three nodes.
#
#   benches/damage.sh [--megabytes 1000]
#
# Loads rows that do not compress, flips a byte in the largest table file of node 3, and asks for a scrub. Prints the time until the
# damage is found, and from there until all ranges have three sound replicas. A client reads rows meanwhile and checks them.
# QUORATE=PATH runs another binary than that of this source. Needs psql; uses the ports PORT+1 to PORT+13.
set -euo pipefail
cd "$(dirname "$0")/.."

megabytes=1000 port=${PORT:-7500}
while [ $# -gt 0 ]; do
  case $1 in
    --megabytes) megabytes=$2 ;;
    *) echo "unknown option $1" >&2; exit 2 ;;
  esac
  shift 2
done
if [ -z "${QUORATE:-}" ]; then cargo build --release --quiet; fi
quorate=${QUORATE:-$PWD/target/release/quorate}
dir=$(mktemp -d "${TMPDIR:-/var/tmp}/damage.XXXXXX")
trap 'jobs -p | xargs -r kill; wait; rm -rf "$dir"' EXIT
. benches/panics.sh
export PGSSLMODE=disable

sql() { psql -qAt -v ON_ERROR_STOP=1 "postgres://root@127.0.0.1:$((port + ${2:-1}))/postgres" -c "$1"; }
await() { # CONDITION [NODE]
  for _ in $(seq 3000); do
    if [ "$(sql "select $1" "${2:-1}" 2>/dev/null)" = t ]; then return; fi
    sleep 0.2
  done
  echo "in vain: $1" >&2
  tail "$dir"/n?.log >&2
  exit 1
}
start() { # NUMBER [FLAG...]
  "$quorate" start "$dir/n$1" --sql-addr "127.0.0.1:$((port + $1))" --node-addr "127.0.0.1:$((port + 10 + $1))" "${@:2}" >"$dir/n$1.log" 2>&1 &
  await true "$1"
}
since() { awk -v began="$2" -v now="$EPOCHREALTIME" -v label="$1" 'BEGIN { printf "%-36s %7.1f s\n", label, now - began }'; }
replicated="not exists (select from quorate.ranges where replicas <> '{1,2,3}')"
# A row has 1,000 bytes: a piece of a random text, and a mark by which it is checked.
rows=$((megabytes * 1000))
read_rows() {
  local first right
  while [ ! -e "$dir/done" ]; do
    first=$(((RANDOM * 32768 + RANDOM) % (rows - 100) + 1))
    right=$(sql "select count(*) from t where id >= $first and id < $first + 100 and mark = md5(id || data)" 3 2>&1) || true
    echo "$right"
    sleep 0.1
  done >"$dir/answers"
}

start 1
for number in 2 3; do start "$number" --join "$("$quorate" cluster token create "$dir/n1")"; done
await "$replicated"
sql "create table noise as select string_agg(md5(i::text), '') as text from generate_series(1, 1000) i"
sql "create table t (id int primary key, data text, mark text)"
for ((first = 1; first <= rows; first += 10000)); do
  sql "insert into t select i, data, md5(i || data)
       from (select i, substr((select text from noise), i % 31 * 968 + 1, 968) as data
             from generate_series($first, least($first + 9999, $rows)) i) as piece"
done
# A quiet node flushes and compacts.
sleep 20
await "$replicated"
echo "state of node 3: $(du -sm "$dir/n3/state" | cut -f1) MiB in $(sql "select count(*) from quorate.ranges") ranges"

file=$(find "$dir/n3/state" -name '*.table' -printf '%s %p\n' | sort -n | tail -n 1 | cut -d' ' -f2)
printf 'rot!' | dd of="$file" bs=1 seek=$(($(stat -c %s "$file") / 2)) conv=notrunc status=none
read_rows &
reader=$!
began=$EPOCHREALTIME
sql "select quorate.scrub()" >/dev/null
await "exists (select from quorate.events where kind = 'damage')"
since "found after" "$began"
began=$EPOCHREALTIME
await "exists (select from quorate.events where message like '%no longer in use')"
await "not exists (select from quorate.scrubs where damaged_ranges <> '{}') and $replicated"
since "three sound replicas after" "$began"
touch "$dir/done"
wait "$reader"
sql "select message from quorate.events where kind in ('damage', 'replica') order by time"
echo "reads meanwhile: $(wc -l <"$dir/answers"), wrong or failed: $(grep -cvx 100 "$dir/answers" || true)"
"$quorate" check "$dir/n1"
if has_panicked "$dir" || grep -vx 100 "$dir/answers"; then exit 1; fi
