#!/usr/bin/env bash
# Three nodes of 0.2.0 are upgraded to each later release and to this one, node by node, under TPC-C. The last upgrade is held, taken
# back, made again and finalized. Passes if orders are entered in each mix of releases, each round ends at its release's cluster version,
# and the twelve conditions hold, also in the releases' backups.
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
roll() { # PROGRAM [FLAG...]: restarts one node after the other with it
  local before n
  before=$(version 1)
  # The functions of nodes.sh start this program from now on.
  quorate=$1
  for n in 1 2 3; do
    [ "$(version "$n")" = "$before" ] || fail "the version has changed before node $n was restarted"
    stop "$n"
    start "$n" "${@:2}"
    await is_healthy "$n"
    await holds "$n" "SELECT count(*) > $(orders "$n") + 200 FROM orders"
    step "node $n runs $("$quorate" --version) ${*:2} at version $(version "$n"); $(orders "$n") orders"
  done
}
roll_back_and_finalize() { # PROGRAM
  local earlier=$quorate held
  held=$(version 1)
  roll "$1" --hold-version
  roll "$earlier"
  roll "$1" --hold-version
  [ "$(version 1)" = "$held" ] || fail 'the version has risen in spite of the hold'
  "$1" cluster finalize "$dir/n1"
}
upgrade() { # METHOD PROGRAM
  local after n writers
  # A new database has the newest version of its program.
  after=$(env -u QUORATE_URL "$2" sql -q --format csv -e 'SHOW cluster_version' | tail -n 1)
  quorate=$newest begin_tpcc run 1 2 3
  writers=$!
  await holds 1 "SELECT count(*) > $(orders 1) + 20 FROM orders"
  "$@"
  for n in 1 2 3; do await holds "$n" "SELECT current_setting('cluster_version')::int = $after"; done
  await holds 1 "SELECT count(*) > $(orders 1) + 200 FROM orders"
  end_tpcc "$writers"
  judge_tpcc run 0
  check
}

quorate=${QUORATE_RELEASES:?}/quorate-a69c219
three_nodes
"$quorate" bench tpcc init --url "$(url 1)" -w "$warehouses" >/dev/null
declare -A saved
for commit in bb6cd4dd 1aeb4bc3 3d2776f9; do
  upgrade roll "$QUORATE_RELEASES/quorate-$commit"
  "$quorate" backup "$dir/n1" "$dir/store-$commit" --shared
  saved[$commit]=$(orders 1)
done
upgrade roll_back_and_finalize "$newest"

for commit in "${!saved[@]}"; do
  stop_all
  rm -r "$dir"/n?
  start 1
  "$quorate" restore "$dir/store-$commit" "$dir/n1"
  [ "$(orders 1)" = "${saved[$commit]}" ] || fail "the backup of $commit has $(orders 1) of ${saved[$commit]} orders"
  check
done
step 'the twelve conditions hold after each upgrade, and in the backups of 0.3.0 to 0.5.0'
