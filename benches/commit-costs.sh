#!/usr/bin/env bash
# Counts what a commit costs in one range and over several: fsyncs of the logs of all nodes, CPU time, and commits by their path.
# With --sends, also the datagrams between nodes, by perf.
#
#   benches/commit-costs.sh [--nodes 1|3] [--clients 8] [--scale 1] [--transactions 2000] [--ramp 8] [--sends]
#
# The work is pgbench's simple-update and tpcb-like, first with all tables in one range, then each in a range of its own.
set -euo pipefail
cd "$(dirname "$0")/.."

count=1 clients=8 scale=1 transactions=2000 ramp=8 counter=()
while [ $# -gt 0 ]; do
  case $1 in
    --nodes) count=$2 ;; --clients) clients=$2 ;; --scale) scale=$2 ;; --transactions) transactions=$2 ;; --ramp) ramp=$2 ;;
    --sends) counter=(perf stat -x ',' -e syscalls:sys_enter_sendmsg) && shift && continue ;;
    *) echo "unknown option $1" >&2; exit 2 ;;
  esac
  shift 2
done

# shellcheck source=benches/servers.sh
source benches/servers.sh
url=postgres://root@127.0.0.1:$((ports + 1))/postgres

metric() { # PATTERN: the sum over all nodes
  for n in $(seq "$count"); do curl -sf "127.0.0.1:$((ports + 20 + n))/metrics"; done | awk -v name="^$1" '$1 ~ name { sum += $2 } END { print sum + 0 }'
}
measure() { # LAYOUT SCRIPT
  local fsyncs ticks sends=0 counting=()
  if [ ${#counter[@]} -gt 0 ]; then counting=("${counter[@]}" -o "$dir/sends" -p "$(IFS=,; echo "${pids[*]}")" --); fi
  fsyncs=$(metric quorate_store_fsync_duration_seconds_count) ticks=$(cpu_ticks)
  "${counting[@]}" pgbench -n -b "$2" -M prepared -c "$clients" -t $((transactions / clients)) --max-tries 100 "$url" >"$dir/pgbench"
  fsyncs=$(($(metric quorate_store_fsync_duration_seconds_count) - fsyncs)) ticks=$(($(cpu_ticks) - ticks))
  if [ ${#counter[@]} -gt 0 ]; then sends=$(awk -F, '/sendmsg/ { print $1 }' "$dir/sends"); fi
  awk -v label="$1 $2" -v fsyncs="$fsyncs" -v sends="$sends" -v ticks="$ticks" -v hz="$(getconf CLK_TCK)" '
    /actually processed/ { n = $NF + 0 }
    END { printf "%-24s per commit: %5.2f fsyncs  %6.0f us of CPU%s\n", label, fsyncs / n, ticks / hz * 1e6 / n, sends ? sprintf("  %5.1f sends", sends / n) : "" }' "$dir/pgbench"
}

for n in $(seq "$count"); do
  joining=()
  if [ "$n" -gt 1 ]; then joining=(--join "$("$server" cluster token create "$url")"); fi
  quorate_node "$n" --http-addr "127.0.0.1:$((ports + 20 + n))" "${joining[@]}"
  answers "$n"
done
until [ "$(psql -qAt "$url" -c "select count(*) from quorate.ranges where cardinality(replicas) <> $count")" = 0 ]; do
  [ "$SECONDS" -lt 300 ] || { echo "the ranges did not get $count replicas" >&2 && exit 1; }
  sleep 0.3
done
pgbench -i -q -I dtpg -s "$scale" "$url" 2>"$dir/init.err" || { cat "$dir/init.err" >&2; exit 1; }
for layout in "one range" split; do
  if [ "$layout" = split ]; then
    split_pgbench "$url"
    # A range that has just got its leader commits in three phases.
    sleep 3
  fi
  # Leaders follow their callers after a thousand requests.
  if [ "$count" -gt 1 ]; then pgbench -n -M prepared -c "$clients" -T "$ramp" --max-tries 100 "$url" >/dev/null; fi
  for script in simple-update tpcb-like; do measure "$layout" "$script"; done
done
psql -qAt -F ' ' "$url" -c 'select * from quorate.commits'
