#!/bin/bash
# TPC-C on three nodes with a continuous backup, whose node is killed three times. Then the cluster is destroyed, and five moments
# are restored into one node, and the newest state into three. Passes if all twelve conditions hold each time, each moment has
# the sums that the cluster had then, and no more than the pause of the backup and two seconds are lost.
#
#   [QUORATE=PATH] [WAREHOUSES=1] [CLIENTS=3] [EVERY=10] [PAUSE=15] tests/backup-tpcc.sh
set -euo pipefail
cd "$(dirname "$0")/.."
. benches/nodes.sh
warehouses=${WAREHOUSES:-1} clients=${CLIENTS:-3} every=${EVERY:-10} pause=${PAUSE:-15}
store=$dir/store
sums="(SELECT sum(w_ytd) FROM warehouse), (SELECT sum(d_next_o_id) FROM district), (SELECT count(*) FROM new_order),
  (SELECT sum(c_balance) FROM customer), (SELECT sum(s_ytd) FROM stock)"
moments=()

note_moment() { # NODE: an ID, and the sums as of it
  local id
  sleep "$pause"
  id=$(sql "$1" "UPDATE tick SET n = n + 1; COMMIT; SELECT quorate.last_commit_id()" 2>/dev/null)
  moments+=("$id $(sql "$1" "SELECT $sums FROM tick AS OF SYSTEM TIME $id")")
}
destroy() { stop_all && rm -rf "$dir"/n?; }
check() {
  "$quorate" bench tpcc check --url "$(url 1)" -w "$warehouses" >"$dir/conditions" || fail "$(cat "$dir/conditions")"
  "$quorate" check "$dir/n1" >"$dir/findings" || fail "$(cat "$dir/findings")"
}

step "three nodes; loading"
three_nodes
"$quorate" bench tpcc init --quiet --url "$(url 1)" -w "$warehouses" >/dev/null
sql 1 'CREATE TABLE tick AS SELECT 0 AS n'
"$quorate" backup "$dir/n1" "$store" --shared --every "${every}s"
begin_tpcc run 1 2 3
writers=$!
note_moment 1

for _ in 1 2 3; do
  n=$(sql 1 'SELECT node_id FROM quorate.jobs WHERE job_id IS NOT NULL')
  other=$((n % 3 + 1))
  step "node $n has the job, and is killed"
  crash "$n"
  await holds "$other" "SELECT node_id <> $n FROM quorate.jobs WHERE job_id IS NOT NULL"
  note_moment "$other"
  start "$n"
  await is_healthy "$n"
done
end_tpcc "$writers"
judge_tpcc run $((3 * clients))
# This run ends with the cluster.
begin_tpcc last 1 2 3
note_moment 1
await holds 1 "SELECT restorable_id >= ${moments[-1]%% *} FROM quorate.backups"
sleep $((RANDOM % every))

step "the cluster is destroyed"
end=$EPOCHREALTIME
destroy
"$quorate" backup verify "$store"
"$quorate" backup list "$store"

for moment in "${moments[@]}"; do
  step "ID ${moment%% *} into one node"
  start 1
  "$quorate" restore "$store" "$dir/n1" --as-of "${moment%% *}"
  restored=$(sql 1 "SELECT $sums")
  [ "$restored" = "${moment#* }" ] || fail "the sums are $restored, and were ${moment#* }"
  check
  destroy
done

step "the newest state into three nodes"
three_nodes
"$quorate" restore "$store" "$dir/n1"
check
lost=$(sql 1 "SELECT round($end - extract(epoch FROM max(h_date)), 1) FROM history")
step "the last $lost s are lost"
holds 1 "SELECT $lost <= $every + 2" || fail "that is more than the pause of the backup allows"
step passed
