#!/usr/bin/env bash
# A node beside long queries, and a cluster beyond its capacity. Prints the figures of each, and fails if one misses its aim.
#
#   reads      the median read by key beside two long queries for each processor: under 1 ms, or three times PostgreSQL's at most
#   overload   three nodes are offered twice their best rate of transfers: they serve 0.8 of it, with no election, within their memory
#
#   [QUORATE=PATH] [TIME=30] [ACCOUNTS=10000] [CLIENTS=600] benches/overload.sh [reads] [overload]
#
# Needs what `postgres.sh` needs, curl, and Linux for /proc. CLIENTS are those of each node. Node N serves its metrics on PORT+30+N.
set -euo pipefail
cd "$(dirname "$0")/.."
. benches/nodes.sh
. benches/postgres.sh
time=${TIME:-30} accounts=${ACCOUNTS:-10000} clients=${CLIENTS:-600} memory_mib=256 missed=0
ulimit -n "$(ulimit -Hn)"

http() { echo "127.0.0.1:$((port + 30 + $1))"; }
total() { # METRIC: its sum over the three nodes
  for n in 1 2 3; do curl -fsS "http://$(http "$n")/metrics"; done | awk -v name="$1" '$1 == name { sum += $2 } END { printf "%d\n", sum }'
}
peak_mib() { for pid in "${pids[@]}"; do awk '/^VmHWM/ { print int($2 / 1024) }' "/proc/$pid/status"; done | sort -n | tail -n 1; }
cpu_ticks() { for pid in "${pids[@]}"; do cat "/proc/$pid/stat"; done | awk '{ sum += $14 + $15 } END { print sum }'; }
report() { # LINE CONDITION, in awk's words
  if awk "BEGIN { exit !($2) }"; then echo "$1"; else echo "$1: MISSED" && missed=1; fi
}

median_read() { # URL: in milliseconds
  rm -f "$dir"/latency.*
  pgbench -n -M prepared -T $((time / 10 + 1)) -f "$dir/read.sql" -l --log-prefix "$dir/latency" "$1" >/dev/null
  awk '{ printf "%.3f\n", $3 / 1000 }' "$dir"/latency.* | median
}

median_read_beside_long_queries() { # URL
  local query='SELECT max(md5(a.name || b.name || c.name)) FROM item a, item b, item c' queries=() count=$((2 * $(nproc)))
  local running="FROM pg_stat_activity WHERE state = 'active' AND query LIKE 'SELECT max%'"
  psql -qAt -v ON_ERROR_STOP=1 "$1" -c 'CREATE TABLE item (id int PRIMARY KEY, name text)' \
    -c 'INSERT INTO item SELECT n, md5(n::text) FROM generate_series(1, 20000) n' -c 'ANALYZE item'
  for _ in $(seq "$count"); do
    psql -qAt "$1" -c "$query" >/dev/null 2>&1 &
    queries+=($!)
  done
  await counts "$1" "count(*) $running" "$count"
  median_read "$1"
  counts "$1" "count(*) FILTER (WHERE pg_cancel_backend(pid)) $running" "$count" || fail 'a long query has ended too early'
  wait "${queries[@]}" || true
}
counts() { [ "$(psql -qAt "$1" -c "SELECT $2")" = "$3" ]; } # URL SELECTION NUMBER

reads() {
  local ours theirs
  printf '\\set id random(1, 20000)\nSELECT name FROM item WHERE id = :id;\n' >"$dir/read.sql"
  start_postgres
  pg_sql 'ALTER ROLE postgres SET max_parallel_workers_per_gather = 0; ALTER ROLE postgres SET jit = off'
  median_read_beside_long_queries "$(pg_url)" >"$dir/theirs"
  start 4 --http-addr off
  median_read_beside_long_queries "$(url 4)" >"$dir/ours"
  stop 4 && unset 'pids[4]'
  ours=$(<"$dir/ours") theirs=$(<"$dir/theirs")
  report "reads by key beside $((2 * $(nproc))) long queries: $ours ms, PostgreSQL $theirs ms" "$ours < 1 || $ours <= 3 * $theirs"
}

transfers() { # SECONDS CLIENTS [FLAG...]: the transfers a second through all nodes, and the nodes' microseconds of CPU for each
  local n runs=() before
  before=$(cpu_ticks)
  for n in 1 2 3; do
    pgbench -n -M prepared -T "$1" -c "$2" --max-tries 100 -D "accounts=$accounts" -f "$dir/transfer.sql" "${@:3}" "$(url "$n")" \
      >"$dir/transfers$n.out" &
    runs+=($!)
  done
  for n in 1 2 3; do
    wait "${runs[n - 1]}" || fail "a client of node $n has failed"
    none_failed "$dir/transfers$n.out"
  done
  awk -v micros=$((($(cpu_ticks) - before) * 1000000 / $(getconf CLK_TCK))) '/actually processed/ { count += $NF } /^tps/ { rate += $3 }
    END { printf "%d %d\n", rate, micros / count }' "$dir"/transfers?.out
}

overload() {
  local n figures best best_cpu served served_cpu elections peak
  cat >"$dir/transfer.sql" <<'END'
\set payer random(1, :accounts)
\set payee random(1, :accounts)
BEGIN;
SELECT balance FROM account WHERE id = :payer;
UPDATE account SET balance = balance - 1 WHERE id = :payer;
UPDATE account SET balance = balance + 1 WHERE id = :payee;
INSERT INTO transfer (payer, payee) VALUES (:payer, :payee);
COMMIT;
END
  start 1 --http-addr "$(http 1)" --max-memory "${memory_mib}MiB"
  for n in 2 3; do
    start "$n" --http-addr "$(http "$n")" --max-memory "${memory_mib}MiB" --join "$("$quorate" cluster token create "$dir/n1")"
  done
  await is_healthy 1
  sql 1 'CREATE TABLE account (id int PRIMARY KEY, balance bigint NOT NULL);
    CREATE TABLE transfer (id uuid PRIMARY KEY DEFAULT gen_random_uuid(), payer int, payee int)'
  sql 1 "INSERT INTO account SELECT n, 0 FROM generate_series(1, $accounts) n"
  figures=$(for n in 4 16 64; do transfers $((time / 3)) "$n"; done | sort -n | tail -n 1)
  read -r best best_cpu <<<"$figures"
  elections=$(total quorate_raft_leader_changes_total)
  figures=$(transfers "$time" "$clients" --rate $((2 * best / 3 + 1)))
  read -r served served_cpu <<<"$figures"
  elections=$(($(total quorate_raft_leader_changes_total) - elections)) peak=$(peak_mib)
  holds 1 'SELECT sum(balance) = 0 FROM account' || fail 'the balances do not add up'
  echo "best load: $best transfers a second, $best_cpu us of CPU each; overload: $served a second, $served_cpu us each"
  report "twice the best load of $best transfers a second: $(ratio "$served" "$best") of it served, $elections elections, \
$peak of $memory_mib MiB, $(total quorate_admission_delays_total) transactions delayed" \
    "$served >= 0.8 * $best && $elections == 0 && $peak <= $memory_mib"
}

if [ $# = 0 ]; then set -- reads overload; fi
for part in "$@"; do
  case $part in
  reads) reads ;;
  overload) overload ;;
  *) fail "no such part: $part" ;;
  esac
done
exit "$missed"
