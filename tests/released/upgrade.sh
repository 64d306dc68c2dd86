#!/usr/bin/env bash
# Three nodes of 0.2.0 are upgraded to 0.3.0 and then to this release, node by node, under TPC-C. Passes if orders are entered in each mix
# of releases, the cluster version rises after each round, and the twelve conditions hold, also in a backup that 0.3.0 has made.
#
#   QUORATE_RELEASES=FOLDER [QUORATE=PATH] [CLIENTS=3] tests/released/upgrade.sh         binaries.sh fills that folder
set -euo pipefail
cd "$(dirname "$0")/../.."
. benches/nodes.sh
warehouses=1 clients=${CLIENTS:-3} newest=$quorate

orders() { sql "$1" 'SELECT count(*) FROM orders'; }
version() { sql "$1" 'SHOW cluster_version'; }
check() {
  "$newest" bench tpcc check --url "$(url 1)" -w "$warehouses" >"$dir/conditions" || fail "$(cat "$dir/conditions")"
  "$quorate" check "$dir/n1" >"$dir/findings" || fail "$(cat "$dir/findings")"
}
upgrade() { # PROGRAM
  local before n writers
  before=$(version 1)
  quorate=$newest begin_tpcc run 1 2 3
  writers=$! quorate=$1
  for n in 1 2 3; do
    [ "$(version "$n")" = "$before" ] || fail "the version has risen before node $n was upgraded"
    stop "$n"
    start "$n"
    await is_healthy "$n"
    await holds "$n" "SELECT count(*) > $(orders "$n") + 200 FROM orders"
    step "node $n runs $("$quorate" --version); $(orders "$n") orders"
  done
  for n in 1 2 3; do await holds "$n" "SELECT current_setting('cluster_version')::int > $before"; done
  end_tpcc "$writers"
  judge_tpcc run 0
  check
}

quorate=${QUORATE_RELEASES:?}/quorate-a69c219
three_nodes
"$quorate" bench tpcc init --url "$(url 1)" -w "$warehouses" >/dev/null
upgrade "$QUORATE_RELEASES/quorate-bb6cd4dd"
"$quorate" backup "$dir/n1" "$dir/store" --shared
saved=$(orders 1)
upgrade "$newest"

stop_all
rm -r "$dir"/n?
start 1
"$quorate" restore "$dir/store" "$dir/n1"
[ "$(orders 1)" = "$saved" ] || fail "the backup has $(orders 1) of $saved orders"
check
step 'the twelve conditions hold after both upgrades, and in the backup of 0.3.0'
