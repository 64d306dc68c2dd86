#!/bin/bash
# What splits, moves, a new node, a lost node and many ranges cost, on three or four processes. Needs pgbench.
#
#   [QUORATE=PATH] [WAREHOUSES=2] [CLIENTS=6] [ROWS=200000] [RANGES=3000] [RATE=200] [TIME=8] [RUNS=3] benches/cluster.sh [PART...]
#
#   moves    failures and p99 of RATE writes a second on ROWS rows: calm, during splits, while a node hands its replicas to another
#   growth   a fourth node joins beside TPC-C (two warehouses are a million rows); then a node is lost
#   failover the pause of clients when the node that leads their range is killed, ten times
#   ranges   point reads and writes with 1, RANGES/30 and RANGES/3 ranges, medians of RUNS; splits; a restart with RANGES
#   wide     one INSERT of ten rows into each of 900 ranges, and the p99 of the writes beside it
set -euo pipefail
cd "$(dirname "$0")/.."
. benches/nodes.sh
warehouses=${WAREHOUSES:-2} clients=${CLIENTS:-6} rows=${ROWS:-200000} ranges=${RANGES:-3000} rate=${RATE:-200} time=${TIME:-8}
runs=${RUNS:-3}

fresh_nodes() {
  stop_all
  rm -rf "$dir"/n?
  three_nodes
}

table() { # ROWS
  sql 1 'CREATE TABLE t (id int PRIMARY KEY, n int, pad text)'
  for from in $(seq 1 5000 "$1"); do
    sql 1 "INSERT INTO t SELECT i, 0, repeat('x', 100) FROM generate_series($from, least($from + 4999, $1)) AS i"
  done
  printf '\\set id random(1, %d)\nSELECT n FROM t WHERE id = :id;\n' "$1" >"$dir/read.sql"
  printf '\\set id random(1, %d)\nUPDATE t SET n = n + 1 WHERE id = :id;\n' "$1" >"$dir/write.sql"
}

split_at() { sed 's/.*/ALTER TABLE t SPLIT AT VALUES (&);/' | psql -q -v ON_ERROR_STOP=1 "$(url 1)"; }
bench() { pgbench -n -M prepared -c "$clients" -T "$time" --max-tries 10 -f "$dir/$1.sql" "${@:2}" "$(url 1)"; }

steady() { # NAME COMMAND...: the steady write load, with the command beside it
  bench write -R "$rate" -l --log-prefix "$dir/$1.latency" >"$dir/$1.out" &
  local load=$! p99
  "${@:2}"
  wait "$load"
  p99=$(cut -d' ' -f3 "$dir/$1".latency.* | sort -n | awk '{ v[NR] = $1 } END { print v[int(NR * 0.99)] / 1000 }')
  rm "$dir/$1".latency.*
  calm=${calm:-$p99}
  echo "$1: p99 $p99 ms, $(ratio "$p99" "$calm") x calm"
  none_failed "$dir/$1.out"
}

decommission() { # NUMBER
  local began=$EPOCHREALTIME
  "$quorate" cluster decommission "$1" "$dir/n1" --wait >/dev/null
  echo "node $1 is decommissioned after $(since "$began")"
}

moves() {
  local calm=
  fresh_nodes
  table "$rows"
  steady calm true
  steady splits split_at < <(for n in $(seq 7); do sleep "$(ratio "$time" 9)" && echo $((n * rows / 8)); done)
  # A new node alone would get no replica within the measurement: ranges in use move only after their load has been watched for a while.
  join 4 1
  steady moves decommission 3
  for n in 1 2 4; do holds "$n" 'SELECT true' || fail "node $n has died"; done
  holds 1 'SELECT ranges > 0 FROM quorate.nodes WHERE node_id = 4' || fail 'no replica has moved'
  echo "replicas moved: $(sql 1 'SELECT ranges FROM quorate.nodes WHERE node_id = 4')"
}

under_tpcc() { # NAME COMMAND...: sets $took and $nopm
  begin_tpcc "$1" 1 2 3
  local load=$! began
  sleep 1
  began=$EPOCHREALTIME
  "${@:2}"
  took=$(since "$began")
  end_tpcc "$load"
  judge_tpcc "$1" 0
  nopm=$(python3 -c 'import json, sys; print(round(json.load(sys.stdin)["nopm"]))' <"$dir/$1.json")
}

fourth_node() {
  join 4 1
  await has_byte_share 1 4 'leases > 0'
}

growth() {
  local calm began
  fresh_nodes
  "$quorate" bench tpcc init --url "$(url 1)" -w "$warehouses" >/dev/null
  under_tpcc calm sleep "$time"
  calm=$nopm
  under_tpcc joining fourth_node
  echo "a fourth node: a leader, and half of the mean bytes after $took; $nopm NOPM meanwhile, $(ratio "$nopm" "$calm") x calm"
  echo "MiB by node: $(sql 1 'SELECT size_mb FROM quorate.nodes' | paste -sd' ')"
  began=$EPOCHREALTIME
  crash 2
  await replaced 1 2
  echo "a lost node, dead after 10 s: three replicas again $(since "$began") after the kill"
}

failover() {
  local leader other load
  fresh_nodes
  table 1000
  # So few requests do not draw the leader to the clients' node.
  { cat "$dir/write.sql" && echo '\sleep 20 ms'; } >"$dir/paced.sql"
  for _ in $(seq 10); do
    leader=$(sql 1 'SELECT lease_holder FROM quorate.ranges ORDER BY range_id DESC LIMIT 1') other=$((leader % 3 + 1))
    pgbench -n -M prepared -c 2 -T 3 --max-tries 10 -f "$dir/paced.sql" -l --log-prefix "$dir/pause" "$(url "$other")" >"$dir/paced.out" &
    load=$!
    sleep 1
    crash "$leader"
    wait "$load"
    none_failed "$dir/paced.out"
    cut -d' ' -f3 "$dir"/pause.* | sort -n | awk 'END { printf "%.1f\n", $1 / 1e6 - 0.02 }' >>"$dir/pauses"
    rm "$dir"/pause.*
    start "$leader"
    await is_healthy "$leader"
  done
  echo "the leader is killed: clients pause for $(median <"$dir/pauses") s in the median, and for $(sort -n "$dir/pauses" | tail -n 1) s at most"
}

ranges() {
  local all=$((ranges * 10)) counts="1 $((ranges / 30)) $((ranges / 3))" count kind began
  for _ in $(seq "$runs"); do
    fresh_nodes
    table "$all"
    for count in $counts; do
      seq $((all / count)) $((all / count)) $((all - 1)) | split_at
      bench read >/dev/null # the leaders come to their caller
      for kind in read write; do bench "$kind" | awk '/^tps/ { printf "%.0f\n", $3 }' >>"$dir/$kind.$count"; done
    done
  done
  for kind in read write; do
    for count in $counts; do
      echo "$count ranges: $(median <"$dir/$kind.$count") ${kind}s a second ($(paste -sd' ' "$dir/$kind.$count"))," \
        "$(ratio "$(median <"$dir/$kind.$count")" "$(median <"$dir/$kind.1")") x one range"
    done
  done
  for key in 10 40 70 100 130; do
    psql -qAt "$(url 1)" -c "SELECT n FROM t WHERE id = 1" -c "ALTER TABLE t SPLIT AT VALUES ($key)" -c '\timing' \
      -c "SELECT n FROM t WHERE id = $key"
  done | awk '/^Time/ { all = all " " $2 } END { print "first reads of new right halves, in ms:" all }'
  began=$EPOCHREALTIME
  seq 10 10 $((all - 1)) | split_at
  echo "$((ranges - count - 5)) more splits: $(since "$began")"
  for n in 1 2 3; do crash "$n"; done
  began=$EPOCHREALTIME
  for n in 1 2 3; do launch "$n"; done
  await holds 1 "SELECT count(*) = $all FROM t"
  echo "all nodes killed and started with $ranges ranges: all rows read after $(since "$began")"
}

wide_insert() {
  sleep 2
  local began=$EPOCHREALTIME
  sql 1 'INSERT INTO wide SELECT i FROM generate_series(0, 8999) AS i'
  echo "one INSERT into 900 ranges: $(since "$began")"
}

wide() {
  local calm=
  fresh_nodes
  table 10000
  sql 1 'CREATE TABLE wide (id int PRIMARY KEY)'
  sql 1 "ALTER TABLE wide SPLIT AT VALUES $(seq -s, -f '(%g)' 0 10 8990)"
  sleep 5
  steady before true
  steady beside wide_insert
}

for part in ${*:-moves growth failover ranges wide}; do
  case $part in
    moves | growth | failover | ranges | wide) "$part" ;;
    *) echo "no such part: $part" >&2 && exit 2 ;;
  esac
done
