#!/bin/bash
# What a subscription to PostgreSQL achieves, and what a subscriber costs. All processes share this machine. Needs pgbench.
#
#   [QUORATE=PATH] [NODES=1] [ROWS=10000000] [SCALE=10] [WAREHOUSES=2] [CLIENTS=8] [TIME=15] [RUNS=3] benches/replication.sh [PART...]
#
#   copy     the first copy of ROWS rows, against COPY FROM of the same rows from a file
#   stream   the lag behind pgbench at full speed, for 4 x TIME seconds; then the pause of writers at `migrate --finish`
#   tpcc     TPC-C beside a PostgreSQL subscriber and beside pg_recvlogical, against TPC-C alone; medians of RUNS turns
set -euo pipefail
cd "$(dirname "$0")/.."
. benches/nodes.sh
. benches/postgres.sh
rows=${ROWS:-10000000} scale=${SCALE:-10} warehouses=${WAREHOUSES:-2} clients=${CLIENTS:-8} time=${TIME:-15} runs=${RUNS:-3}

subscription() { holds 1 "SELECT $1 FROM quorate.subscriptions"; }
fresh_nodes() {
  for n in "${!pids[@]}"; do crash "$n"; done
  rm -rf "$dir"/n?
  if [ "${NODES:-1}" = 3 ]; then three_nodes; else start 1; fi
}

copy() {
  local create='CREATE TABLE t (id bigint PRIMARY KEY, n int, at timestamptz, note text)' began own first
  pg_sql "$create; INSERT INTO t SELECT i, i % 1000, now() + i * interval '1s', md5(i::text) FROM generate_series(1, $rows) i"
  pg_sql 'VACUUM t'
  pg_sql 'CHECKPOINT; CREATE PUBLICATION t FOR TABLE t'
  pg_sql 'COPY t TO STDOUT' >"$dir/rows"
  fresh_nodes
  sql 1 "$create"
  began=$EPOCHREALTIME
  sql 1 'COPY t FROM STDIN' <"$dir/rows"
  own=$(since "$began")
  fresh_nodes
  sql 1 "$create"
  began=$EPOCHREALTIME
  sql 1 "CREATE SUBSCRIPTION t CONNECTION '$(pg_url)' PUBLICATION t" 2>/dev/null
  await subscription 'tables_copied = 1'
  first=$(since "$began")
  holds 1 "SELECT count(*) = $rows FROM t"
  echo "first copy of $rows rows: $first; COPY: $own; ratio $(ratio "${first% s}" "${own% s}")"
  sql 1 'DROP SUBSCRIPTION t' 2>/dev/null
  pg_sql 'DROP PUBLICATION t; DROP TABLE t'
}

stream() {
  local writers began line
  fresh_nodes
  pgbench -q -i -s "$scale" "$(pg_url)" 2>/dev/null
  pg_sql 'ALTER TABLE pgbench_history REPLICA IDENTITY FULL'
  "$quorate" migrate "$(pg_url)" "$(url 1)" >"$dir/migrate" 2>&1 &
  await subscription "state = 'streaming'"
  { kill -INT $! && wait $!; } 2>/dev/null || true
  pgbench -n -M prepared -c "$clients" -j 2 -T $((4 * time)) "$(pg_url)" >"$dir/pgbench" &
  writers=$!
  # The lag as a reader meets it: the time until a position of the source is applied.
  while sleep 2 && kill -0 "$writers" 2>/dev/null; do
    line=$(pg_sql 'SELECT pg_current_wal_lsn()') began=$EPOCHREALTIME
    until subscription "applied_lsn >= '$line'"; do sleep 0.02; done
    since "$began" && echo
  done >"$dir/lags"
  echo "pgbench: $(grep -o 'tps = [0-9]*' "$dir/pgbench"); lag: median $(cut -d' ' -f1 "$dir/lags" | median) s," \
    "at most $(sort -n "$dir/lags" | tail -n 1), last $(tail -n 1 "$dir/lags")"
  began=$EPOCHREALTIME
  "$quorate" migrate --finish "$(pg_url)" "$(url 1)" 2>&1 | while read -r line; do echo "  $(since "$began")  $line"; done
}

nopm() {
  "$quorate" bench tpcc run --url "$(url 1)" -w "$warehouses" --clients "$clients" --duration "${time}s" --ramp 2s --json \
    2>/dev/null | python3 -c 'import json, sys; print(json.load(sys.stdin)["nopm"])'
}
caught_up() { holds 1 "SELECT confirmed_flush_lsn >= '$2' FROM pg_replication_slots WHERE slot_name = '$1'"; }
beside() { # SLOT: measures once the consumer has caught up, and tells how far it is behind in the end
  local began
  await caught_up "$1" "$(sql 1 'SELECT pg_current_wal_lsn()')"
  nopm >"$dir/$1.nopm"
  began=$EPOCHREALTIME
  await caught_up "$1" "$(sql 1 'SELECT pg_current_wal_lsn()')"
  echo "  $1: $(cat "$dir/$1.nopm") new orders a minute; all confirmed $(since "$began") later"
}
alone() {
  nopm >"$dir/alone.nopm"
  echo "  alone: $(cat "$dir/alone.nopm") new orders a minute"
}
receiver() {
  pg_recvlogical -d "$(url 1)" -S receiver -P pgoutput --create-slot
  pg_recvlogical -d "$(url 1)" -S receiver --start -o proto_version=1 -o publication_names=p -s 1 -F 1 -f /dev/null &
  beside receiver
  kill -INT $! && wait $!
  pg_recvlogical -d "$(url 1)" -S receiver --drop-slot
}
subscriber() {
  pg_sql 'ALTER SUBSCRIPTION subscriber ENABLE' back
  beside subscriber
  unsubscribe
}
unsubscribe() {
  pg_sql 'ALTER SUBSCRIPTION subscriber DISABLE' back
  await holds 1 'SELECT NOT bool_or(active) FROM pg_replication_slots'
}

tpcc() {
  local order=(alone receiver subscriber) kind
  fresh_nodes
  "$quorate" bench tpcc init --quiet --url "$(url 1)" -w "$warehouses" >/dev/null
  pg_sql 'CREATE DATABASE back'
  pg_dump --schema-only --no-owner --no-privileges "$(url 1)" | psql -q -v ON_ERROR_STOP=1 "$(pg_url back)" >/dev/null
  sql 1 'CREATE PUBLICATION p FOR ALL TABLES'
  pg_sql "CREATE SUBSCRIPTION subscriber CONNECTION '$(hosts 1)' PUBLICATION p" back 2>/dev/null
  await pg_holds "SELECT bool_and(srsubstate = 'r') FROM pg_subscription_rel" back
  unsubscribe
  nopm >/dev/null
  for _ in $(seq "$runs"); do
    for kind in "${order[@]}"; do "$kind"; done
    for kind in receiver subscriber; do
      { ratio "$(cat "$dir/$kind.nopm")" "$(cat "$dir/alone.nopm")" && echo; } >>"$dir/$kind.ratios"
    done
    # The database grows, so each kind comes first in turn.
    order=("${order[@]:1}" "${order[0]}")
  done
  echo "TPC-C beside pg_recvlogical: $(median <"$dir/receiver.ratios"); beside a subscriber: $(median <"$dir/subscriber.ratios")"
}

start_postgres
[ $# -gt 0 ] || set -- copy stream tpcc
for part in "$@"; do
  case $part in
    copy | stream | tpcc) "$part" ;;
    *) echo "unknown part $part" >&2 && exit 2 ;;
  esac
done
