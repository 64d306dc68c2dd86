#!/bin/bash
# TPC-C on a cluster that grows to nine nodes, with plain and with partitioned tables. Three nodes join under the load, and get
# warehouses of their own. Then one node is killed and comes back, and another is killed for good. Passes if all twelve conditions
# hold, the replicas are equal, and clients saw only retryable errors and the ends of their connections to the killed nodes.
#
#   [QUORATE=PATH] [WAREHOUSES=9] [CLIENTS=9] [PAUSE=20] tests/growing-tpcc.sh [plain] [partitioned]
set -euo pipefail
cd "$(dirname "$0")/.."
. benches/nodes.sh
warehouses=${WAREHOUSES:-9} clients=${CLIENTS:-9} pause=${PAUSE:-20}
export QUORATE_MAX_MEMORY=${QUORATE_MAX_MEMORY:-512MiB}
if [ $# = 0 ]; then set -- plain partitioned; fi

busiest_leader() { # the node that leads the most data, apart from the first, which answers this script
  sql 1 'SELECT lease_holder FROM quorate.ranges WHERE lease_holder <> 1 GROUP BY 1 ORDER BY sum(size_mb) DESC NULLS LAST, 1 LIMIT 1'
}

grow_and_kill() { # LAYOUT FLAG...
  local layout=$1 n before after
  step "$layout: one node; loading"
  start 1
  "$quorate" bench tpcc init --quiet --url "$(url 1)" -w "$warehouses" "${@:2}"
  for n in 2 3 4 5 6; do join "$n" 1; done
  await is_healthy 1

  step "three nodes join six"
  begin_tpcc "$layout-before" 1 2 3 4 5 6
  before=$!
  for n in 7 8 9; do sleep $((pause / 4)) && join "$n" 1; done
  end_tpcc "$before"
  judge_tpcc "$layout-before" 0
  begin_tpcc "$layout-after" 1 2 3 4 5 6 7 8 9
  after=$!
  sleep "$pause"

  n=$(busiest_leader)
  step "node $n is killed, and comes back"
  crash "$n"
  sleep 3
  start "$n"
  sleep "$pause"

  n=$(busiest_leader)
  step "node $n is killed for good"
  crash "$n"
  await holds 1 "SELECT bool_and(cardinality(replicas) >= 3 AND $n <> ALL(replicas)) FROM quorate.ranges"
  "$quorate" cluster remove "$n" "$dir/n1"
  sleep "$pause"

  step "checking"
  end_tpcc "$after"
  "$quorate" cluster nodes "$dir/n1"
  "$quorate" bench tpcc check --quiet --url "$(url 1)" -w "$warehouses"
  "$quorate" check "$dir/n1" >"$dir/findings" || fail "$(cat "$dir/findings")"
  judge_tpcc "$layout-after" $((2 * clients))
  stop_all
  rm -rf "$dir"/n?
}

for layout in "$@"; do
  case $layout in
    plain) grow_and_kill plain ;;
    partitioned) grow_and_kill partitioned --partitioned ;;
    *) fail "there are the layouts plain and partitioned" ;;
  esac
done
step passed
