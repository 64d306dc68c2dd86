#!/bin/bash
# TPC-C runs on PostgreSQL, moves to three nodes, runs there, and moves to another database of PostgreSQL. In both moves a node is
# killed once the first copy has begun, and later nodes are killed and the connection is cut in the stream. Passes if after each move
# the tables are equal on both sides, and all twelve conditions hold before and after a further run on the new side.
#
#   [QUORATE=PATH] [PGBIN=FOLDER] [WAREHOUSES=1] [CLIENTS=3] [PAUSE=5] tests/migrate-tpcc.sh
set -euo pipefail
cd "$(dirname "$0")/.."
. benches/nodes.sh
. benches/postgres.sh
warehouses=${WAREHOUSES:-1} clients=${CLIENTS:-3} pause=${PAUSE:-5}
tables=(warehouse district customer history orders new_order item stock order_line)
target="postgres://root@127.0.0.1:$((port + 1)),127.0.0.1:$((port + 2)),127.0.0.1:$((port + 3))/postgres"

tpcc() { "$quorate" bench tpcc "$1" --quiet --url "$2" -w "$warehouses" "${@:3}"; } # STEP URL [FLAG...]
check() { tpcc check "$1" >"$dir/conditions" || fail "$(cat "$dir/conditions")"; }
orders() { psql -qAt "$1" -c 'SELECT count(*) FROM orders'; }
go_on() { # URL: the conditions hold before and after a run
  local before
  check "$1"
  before=$(orders "$1")
  tpcc run "$1" --clients "$clients" --duration "${pause}s" --ramp 1s >/dev/null
  [ "$(orders "$1")" -gt "$before" ] || fail "no order was entered"
  check "$1"
  step "the twelve conditions hold, at $before orders and at $(orders "$1")"
}
contents() { # URL
  for table in "${tables[@]}"; do psql -qAt -v ON_ERROR_STOP=1 "$1" -c "COPY $table TO STDOUT" | LC_ALL=C sort | md5sum || return; done
}
compare() { # URL URL
  local one other
  one=$(contents "$1")
  other=$(contents "$2")
  [ "$one" = "$other" ] || fail "the tables differ"
}
restart() { # NODE
  crash "$1"
  sleep "$pause"
  start "$1"
  await is_healthy "$1"
}
subscription() { holds 1 "SELECT $1 FROM quorate.subscriptions"; }
kill_owner() {
  local n
  n=$(sql 1 'SELECT node_id FROM quorate.subscriptions')
  step "node $n has the job, and is killed while it is $(sql 1 'SELECT state FROM quorate.subscriptions')"
  crash "$n"
  await holds $((n % 3 + 1)) "SELECT node_id <> $n FROM quorate.subscriptions"
  start "$n"
  await is_healthy "$n"
}
cut_at_source() { pg_holds 'SELECT count(pg_terminate_backend(pid)) > 0 FROM pg_stat_replication'; }
cut_at_nodes() { holds 1 'SELECT count(pg_terminate_backend(active_pid)) > 0 FROM pg_replication_slots WHERE active'; }

step "PostgreSQL and three nodes; loading"
start_postgres
three_nodes
tpcc init "$(pg_url)" --fks >/dev/null
pg_sql 'ALTER TABLE history REPLICA IDENTITY FULL'
"$quorate" bench tpcc run --url "$(pg_url)" -w "$warehouses" --clients "$clients" --duration 1h --ramp 1s >"$dir/before" 2>&1 &
writers=$!

step "in: the first copy"
"$quorate" migrate "$(pg_url)" "$target" >"$dir/migrate" 2>&1 &
migrate=$!
await holds 1 "SELECT count(*) > 0 FROM quorate.subscription_tables WHERE state = 'ready'"
kill_owner
await holds 1 "SELECT count(*) > 0 FROM quorate.subscription_tables WHERE state = 'copying'
  OR NOT EXISTS (SELECT FROM quorate.subscription_tables WHERE state <> 'ready')"
await cut_at_source
for _ in 1 2 3; do
  await subscription "state = 'streaming'"
  sleep "$pause"
  kill_owner
  await subscription "state = 'streaming'"
  step "the connection is cut"
  await cut_at_source
done
{ kill -INT "$migrate" && wait "$migrate"; } 2>/dev/null || true
await subscription "state = 'streaming' AND lag < '2s'"
end_tpcc "$writers"
"$quorate" migrate --finish "$(pg_url)" "$target"
pg_holds 'SELECT NOT EXISTS (SELECT FROM pg_replication_slots) AND NOT EXISTS (SELECT FROM pg_publication)' ||
  fail "the move has left something at the source"
compare "$(pg_url)" "$(url 1)"
go_on "$(url 2)"

step "out: the first copy"
begin_tpcc beside 1 2 3
writers=$!
pg_sql 'CREATE DATABASE back'
pg_dump --schema-only --no-owner --no-privileges "$(url 1)" | psql -q -v ON_ERROR_STOP=1 "$(pg_url back)" >/dev/null
sql 1 'CREATE PUBLICATION back FOR ALL TABLES'
pg_sql "CREATE SUBSCRIPTION back CONNECTION '$(hosts 1 2 3)' PUBLICATION back" back
await pg_holds "SELECT count(*) > 0 FROM pg_subscription_rel WHERE srsubstate = 'd'" back
step "node 1 is killed during the copy"
restart 1
await pg_holds "SELECT bool_and(srsubstate = 'r') FROM pg_subscription_rel" back
for n in 2 1 3 1; do
  step "node $n is killed; then the connection is cut"
  restart "$n"
  await cut_at_nodes
  sleep "$pause"
done
end_tpcc "$writers"
# Each of the five kills may end every client's connection.
judge_tpcc beside $((5 * clients))
end=$(sql 1 'SELECT pg_current_wal_lsn()')
await holds 1 "SELECT confirmed_flush_lsn >= '$end' FROM pg_replication_slots WHERE slot_name = 'back'"
pg_sql 'DROP SUBSCRIPTION back' back
compare "$(url 1)" "$(pg_url back)"
go_on "$(pg_url back)"
"$quorate" check "$dir/n1" >"$dir/findings" || fail "$(cat "$dir/findings")"
step passed
