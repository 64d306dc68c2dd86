#!/usr/bin/env bash
# Measures large tables on one node against PostgreSQL: same machine, in turns, medians.
#
#   benches/large.sh [--rows 1000000] [--runs 3] [--seconds 10] [--only tables|reads|pgbench|device|memory|steady]
#                    [--minutes 10] [--warehouses 10]
#
# tables: `big (id bigint primary key, t text, n int)` with rows of 87 bytes is loaded by one COPY and then read, indexed,
# changed and started again after `kill -9`. reads: the same without the index and the changes.
# pgbench: `pgbench -i -s 10`. device: what TPC-C writes to the device for each
# new order. memory: a node with `--max-memory 256MiB` must keep to it under TPC-C.
# steady: 5,000 updates a second of 100 rows for some minutes; memory, disk and the time of a scan have to stay
# flat. PostgreSQL has its defaults and 1 GB of shared_buffers, Quorate 1 GiB of cache.
set -euo pipefail
cd "$(dirname "$0")/.."

rows=1000000 runs=3 seconds=10 only=all minutes=10 warehouses=10 clients=8
while [ $# -gt 0 ]; do
  case $1 in
    --rows) rows=$2 ;; --runs) runs=$2 ;; --seconds) seconds=$2 ;; --only) only=$2 ;; --minutes) minutes=$2 ;; --warehouses) warehouses=$2 ;;
    *) echo "unknown option $1" >&2; exit 2 ;;
  esac
  shift 2
done
source benches/servers.sh

pg_url=postgres://postgres@127.0.0.1:$((ports + 20))/postgres
q_url=postgres://root@127.0.0.1:$((ports + 1))/postgres
wanted() { [ "$only" = all ] || [ "$only" = "$1" ]; }
start() { # SYSTEM
  if [ "$1" = postgres ]; then pg_primary pg-a $((ports + 20)); else quorate_node 1 && answers 1; fi
}
url() { if [ "$1" = postgres ]; then echo "$pg_url"; else echo "$q_url"; fi; }
# Seconds of a command are appended to the file of this system and work.
timed() { # SYSTEM WORK COMMAND...
  local file=$dir/$1.$2 from=$EPOCHREALTIME
  shift 2
  "$@" >/dev/null
  awk -v a="$from" -v b="$EPOCHREALTIME" 'BEGIN { printf "%.4f\n", b - a }' >>"$file"
}
sql() { psql -qAt -v ON_ERROR_STOP=1 "$(url "$1")" -c "$2"; } # SYSTEM STATEMENT
# For short statements: psql measures them without its own start.
timed_by_psql() { # SYSTEM WORK STATEMENT
  psql -qAt -v ON_ERROR_STOP=1 "$(url "$1")" -c 'select 1' -c '\timing on' -c "$3" |
    awk '/^Time/ { printf "%.6f\n", $2 / 1000 }' >>"$dir/$1.$2"
}
points() { # SYSTEM: seconds of one read, 8 clients
  printf '\\set id random(1, %s)\nselect t from big where id = :id;\n' "$rows" >"$dir/point.sql"
  pgbench -n -M prepared -f "$dir/point.sql" -c 8 -j 2 -T "$seconds" "$(url "$1")" 2>/dev/null |
    awk '/^latency average/ { printf "%.6f\n", $4 / 1000 }' >>"$dir/$1.point-reads"
}
killed_and_started() { # SYSTEM
  if [ "$1" = postgres ]; then
    local server
    server=$(head -n 1 "$dir/pg-a/postmaster.pid")
    pkill -9 -P "$server"
    kill -9 "$server"
    while pgrep -s "$server" >/dev/null || pgrep -P "$server" >/dev/null; do sleep 0.05; done
  else
    kill -9 "${pids[0]}"
    wait "${pids[0]}" 2>/dev/null || true
    pids=()
  fi
  timed "$1" restart start_and_read "$1"
}
start_and_read() { start "$1" && sql "$1" "select n from big where id = $((rows / 3))"; }
changes() { # SYSTEM
  timed "$1" create-index sql "$1" "create index on big (n)"
  timed "$1" delete-half sql "$1" "delete from big where id % 2 = 0"
  timed "$1" count-after sql "$1" "select count(*) from big"
  sql "$1" "create table again (id bigint primary key, t text, n int)"
  sql "$1" "\\copy again from '$dir/rows'"
  sql "$1" "create index on again (n)"
  timed "$1" update-all sql "$1" "update again set n = n + 1"
  timed "$1" delete-after-update sql "$1" "delete from again where id % 2 = 0"
}

report() { # WORK...: the median of each system, and that of the turns' ratios, Quorate's time over PostgreSQL's
  local work turns
  printf '%-28s %12s %12s %8s\n' "" PostgreSQL Quorate ratio
  for work in "$@"; do
    turns=$(turn_ratios "$dir/postgres.$work" "$dir/quorate.$work")
    printf '%-28s %10.4f s %10.4f s %8s   turns %s\n' "$work" "$(median <"$dir/postgres.$work")" "$(median <"$dir/quorate.$work")" \
      "$(median <<<"$turns")" "$(paste -sd ' ' <<<"$turns")"
  done
}

seqscan=on
if wanted tables || [ "$only" = reads ]; then
  awk -v n="$rows" 'BEGIN { srand(7); for (i = 1; i <= n; i++)
    printf "%d\t%08x%08x%08x%08x%08x%08x%08x%08x\t%d\n", i, rand() * 4294967295, rand() * 4294967295, rand() * 4294967295,
      rand() * 4294967295, rand() * 4294967295, rand() * 4294967295, rand() * 4294967295, rand() * 4294967295, i % 1000 }' >"$dir/rows"
  for _ in $(seq "$runs"); do
    for system in postgres quorate; do
      start "$system"
      sql "$system" "create table big (id bigint primary key, t text, n int)"
      timed "$system" copy sql "$system" "\\copy big from '$dir/rows'"
      timed_by_psql "$system" first-read "select n from big where id = $((rows / 2))"
      if [ "$system" = quorate ]; then echo "quorate: at most $(peak "${pids[0]}") resident during the load"; fi
      timed "$system" count sql "$system" "select count(*) from big"
      timed "$system" group-by sql "$system" "select n % 10, sum(n) from big group by 1"
      points "$system"
      killed_and_started "$system"
      if wanted tables; then changes "$system"; fi
      stop_all
      rm -rf "$dir"/pg-a "$dir"/q1
    done
  done
  report copy first-read count group-by point-reads restart
  if wanted tables; then report create-index delete-half count-after update-all delete-after-update; fi
  rm "$dir/rows"
fi

if wanted pgbench; then
  for _ in $(seq "$runs"); do
    for system in postgres quorate; do
      start "$system"
      timed "$system" pgbench-i-s10 pgbench -i -q -s 10 "$(url "$system")" 2>/dev/null
      stop_all
      rm -rf "$dir"/pg-a "$dir"/q1
    done
  done
  report pgbench-i-s10
fi

if wanted device; then
  seqscan=off
  device=$(basename "$(df --output=source "$dir" | tail -n 1)")
  written() { sync && awk -v d="$device" '$3 == d { printf "%.0f", $10 * 512 }' /proc/diskstats; }
  for system in postgres quorate; do
    start "$system"
    load "$(url "$system")"
    before=$(written)
    tpcc "$(url "$system")" prepared 1 0 >/dev/null
    orders=$(field "$dir/run.json" new_orders | tr -d "[,"  | cut -d " " -f 1)
    echo "$system: $((($(written) - before) / orders / 1024)) KiB written to the device for each of $orders new orders"
    stop_all
    rm -rf "$dir"/pg-a "$dir"/q1
  done
fi

if wanted memory; then
  memory=--max-memory=256MiB quorate_node 1
  answers 1
  load "$q_url"
  tpcc "$q_url" prepared 1 0 >/dev/null
  most=$(peak "${pids[0]}")
  echo "TPC-C with $warehouses warehouses and a budget of 256 MiB: at most $most resident"
  [ "${most% MiB}" -le 256 ]
  stop_all
  rm -rf "$dir"/q1
fi

if wanted steady; then
  quorate_node 1 --retention 20s
  answers 1
  sql quorate "create table hot (id int primary key, n bigint not null)"
  sql quorate "insert into hot select i, 0 from generate_series(1, 100) i"
  printf '\\set id random(1, 100)\nupdate hot set n = n + 1 where id = :id;\n' >"$dir/update.sql"
  pgbench -n -M prepared -f "$dir/update.sql" -c 64 -j 2 -R 5000 -T $((minutes * 60)) "$q_url" >"$dir/updates" 2>&1 &
  updates=$!
  while sleep 60 && kill -0 "$updates" 2>/dev/null; do
    timed_by_psql quorate scan "select sum(n) from hot"
    echo "$(resident "${pids[0]}") resident, $(du -sm "$dir/q1" | cut -f1) MiB on disk, scan $(tail -n 1 "$dir/quorate.scan") s"
  done
  awk '/^tps|^latency average/' "$dir/updates"
  stop_all
fi
