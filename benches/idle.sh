#!/bin/bash
# What idle ranges cost, on three processes: CPU and memory of each node, the first read of a sleeping range, and the pause of
# clients when a node is killed. Needs pgbench and curl, and Linux for /proc.
#
#   [QUORATE=PATH] [RANGES=10000] [TIME=30] benches/idle.sh
#
# Node N serves its metrics on the port PORT+20+N.
set -euo pipefail
cd "$(dirname "$0")/.."
. benches/nodes.sh
ranges=${RANGES:-10000} time=${TIME:-30}

http() { echo "127.0.0.1:$((port + 20 + $1))"; }
replicas() { curl -fsS "http://$(http "$1")/metrics" | awk -v name="quorate_ranges{state=\"$2\"}" '$1 == name { printf "%d\n", $2 }'; } # NODE STATE
sleeps() { [ "$(replicas "$1" asleep)" -ge $((ranges * 99 / 100)) ]; }
has_share() { [ "$(replicas "$1" leader)" -ge $((ranges * 3 / 10)) ]; }
is_calm() { for n in 1 2 3; do has_share "$n" && sleeps "$n" || return 1; done; }
all_are_led() { [ $(($(replicas "$1" leader) + $(replicas "$2" leader))) -ge "$ranges" ]; }
cpu_ticks() { awk '{ print $14 + $15 }' "/proc/${pids[$1]}/stat"; }

form() {
  start 1 --http-addr "$(http 1)"
  for n in 2 3; do start "$n" --http-addr "$(http "$n")" --join "$("$quorate" cluster token create "$dir/n1")"; done
  await is_healthy 1
  sql 1 'CREATE TABLE t (id int PRIMARY KEY, n int); CREATE TABLE other (n int)'
  sql 1 "INSERT INTO t SELECT i, 0 FROM generate_series(1, $ranges) AS i"
  local began=$EPOCHREALTIME
  seq "$ranges" | sed 's/.*/ALTER TABLE t SPLIT AT VALUES (&);/' | psql -q -v ON_ERROR_STOP=1 "$(url 1)"
  await is_calm
  echo "$ranges ranges are split off, spread and asleep after $(since "$began")"
}

idle_cost() {
  local before=() n
  sleep 10 # the stores tidy their logs
  for n in 1 2 3; do before[n]=$(cpu_ticks "$n"); done
  sleep "$time"
  for n in 1 2 3; do
    awk -v n="$n" -v used=$(($(cpu_ticks "$n") - before[n])) -v all=$((time * $(getconf CLK_TCK))) \
      '/^VmRSS/ { printf "idle node %d: %.1f %% of a core, %d MiB\n", n, 100 * used / all, $2 / 1024 }' "/proc/${pids[$n]}/status"
  done
}

first_reads() {
  # The insert moves the IDs on, so that each leader has to ask its followers.
  for id in $(seq 1 $(((ranges + 99) / 100)) "$ranges"); do
    printf '%s\n' 'INSERT INTO other VALUES (1);' '\timing on' "SELECT n FROM t WHERE id = $id;" '\timing off'
  done | psql -qAt -v ON_ERROR_STOP=1 "$(url 2)" | awk '/^Time/ { print $2 }' | sort -n |
    awk '{ v[NR] = $1 } END { print "first read of a sleeping range: median " v[int((NR + 1) / 2)] " ms, longest " v[NR] " ms" }'
}

failover() { # the node that is killed founded the cluster, and leads the directory and the catalog
  printf '\\set id random(1, %d)\nUPDATE t SET n = n + 1 WHERE id = :id;\n\\sleep 100 ms\n' "$ranges" >"$dir/write.sql"
  pgbench -n -M prepared -c 4 -T 12 --max-tries 10 -f "$dir/write.sql" -l --log-prefix "$dir/latency" "$(url 2)" >"$dir/write.out" &
  local load=$! began
  sleep 2
  began=$EPOCHREALTIME
  crash 1
  await all_are_led 2 3
  echo "a node is killed: every range has a leader after $(since "$began")"
  wait "$load"
  cut -d' ' -f3 "$dir"/latency.* | sort -n | awk 'END { printf "longest pause of clients that write at random: %.1f s\n", $1 / 1e6 - 0.1 }'
  none_failed "$dir/write.out"
}

form
idle_cost
first_reads
failover
