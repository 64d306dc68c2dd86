#!/bin/bash
# The life of a cluster under TPC-C: it grows from one node to four, loses one, replaces it, decommissions the first, and
# restarts the rest in turn. Passes if all twelve conditions hold, and clients saw only retryable errors and the ends of
# connections to stopped nodes.
#
#   [QUORATE=PATH] [WAREHOUSES=1] [CLIENTS=3] [RANGE_SIZE=16MB] tests/lifecycle.sh
set -euo pipefail
cd "$(dirname "$0")/.."
. benches/nodes.sh
warehouses=${WAREHOUSES:-1} clients=${CLIENTS:-3}

step "one node; loading"
start 1
"$quorate" cluster settings --set "range_size=${RANGE_SIZE:-16MB}" "$dir/n1" >/dev/null
"$quorate" bench tpcc init --url "$(url 1)" -w "$warehouses" >/dev/null
# Each terminal begins on node 1, and goes on to the next URL when it loses its connection.
begin_tpcc first $(for _ in $(seq "$clients"); do echo 1; done) 2 4 5
first=$!

step "two nodes join"
join 2 1
join 3 1
await is_healthy 1
begin_tpcc second 3 2 1 $(for _ in $(seq "$clients"); do echo 2; done) 4 5
second=$!

step "a fourth joins and gets its share"
join 4 2
await has_byte_share 1 4

step "node 3 is killed, and a fifth replaces it"
crash 3
join 5 2
await replaced 2 3
"$quorate" cluster remove 3 "$dir/n2"

step "node 1 is decommissioned"
"$quorate" cluster decommission 1 --wait "$dir/n2"
wait "${pids[1]}"

for n in 2 4 5; do
  step "node $n restarts"
  await is_healthy "$n"
  "$quorate" cluster drain "$n" "$dir/n$n"
  wait "${pids[$n]}"
  start "$n"
done
await is_healthy 2

step "checking"
end_tpcc "$first"
end_tpcc "$second"
"$quorate" cluster nodes "$dir/n2"
"$quorate" bench tpcc check --url "$(url 2)" -w "$warehouses"
judge_tpcc first 0
# Only the second run has a terminal on the node that is killed.
judge_tpcc second 1

# An idle node can stop before its answer has left.
for _ in $(seq 10); do
  "$quorate" cluster drain 5 "$dir/n2" >/dev/null
  wait "${pids[5]}"
  start 5
  await is_healthy 2
done
step passed
