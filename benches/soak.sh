#!/usr/bin/env bash
# Runs TPC-C beside a job queue on one node with 256 MiB, for much longer than its retention.
#
#   benches/soak.sh [--periods 20] [--seconds 60] [--retention 120s] [--warehouses 4] [--jobs 100] [--drift 15]
#
# The queue gets --jobs a second, of which one in 2,000 fails and stays. Each period prints a line. The run fails if the server's
# CPU time per transaction in the last quarter of the periods exceeds that in the second by more than --drift percent, if the node
# exceeds its memory by a quarter, or if TPC-C's conditions do not hold. The first quarter, in which garbage collection begins, does
# not count.
set -euo pipefail
cd "$(dirname "$0")/.."

periods=20 seconds=60 retention=120s warehouses=4 jobs=100 drift=15 clients=8
while [ $# -gt 0 ]; do
  case $1 in
    --periods) periods=$2 ;; --seconds) seconds=$2 ;; --retention) retention=$2 ;;
    --warehouses) warehouses=$2 ;; --jobs) jobs=$2 ;; --drift) drift=$2 ;;
    *) echo "unknown option $1" >&2; exit 2 ;;
  esac
  shift 2
done
if ((periods < 4 || periods % 4)); then echo "--periods takes a multiple of 4" >&2 && exit 2; fi
source benches/servers.sh

url=postgres://root@127.0.0.1:$((ports + 1))/postgres
memory=--max-memory=256MiB quorate_node 1 --retention "$retention" --http-addr off
answers 1
node=${pids[0]}
load "$url"
psql -q -v ON_ERROR_STOP=1 "$url" -c 'CREATE TABLE job (id bigserial PRIMARY KEY, failed bool NOT NULL, payload text)'
cat >"$dir/job.sql" <<'SQL'
\set luck random(1, 2000)
INSERT INTO job (failed, payload) VALUES (:luck = 1, repeat('x', 100));
DELETE FROM job WHERE id = (SELECT id FROM job WHERE NOT failed ORDER BY id LIMIT 1 FOR UPDATE SKIP LOCKED);
SQL

# Prints the transactions of the last TPC-C run, and the p99 of its new orders in milliseconds.
tpcc_figures() {
  python3 -c 'import json, sys
types = json.load(sys.stdin)["types"]
print(sum(kind["count"] for kind in types), types[0]["p99"])' <"$dir/run.json"
}
# Prints the jobs of the last period, and their p99 in milliseconds without the wait for a free worker.
queue_figures() {
  awk '{ print ($3 - $7) / 1000 }' "$dir"/jobs.* | sort -n | awk '{ ms[NR] = $1 } END { print NR, ms[NR - int(NR / 100)] }'
  rm "$dir"/jobs.*
}

printf '%6s %8s %8s %8s %8s %12s %10s %10s\n' period NOPM 'p99 ms' jobs/s 'p99 ms' 'CPU us/txn' resident 'on disk'
for period in $(seq "$periods"); do
  before=$(cpu_ticks_of "$node")
  PGOPTIONS='-c default_transaction_isolation=read\ committed' pgbench -n -M prepared -f "$dir/job.sql" -c 4 -R "$jobs" \
    -T "$seconds" --log --log-prefix "$dir/jobs" "$url" >/dev/null &
  queue=$!
  nopm=$(tpcc "$url" prepared "$period" 0)
  wait "$queue"
  micros=$((($(cpu_ticks_of "$node") - before) * 1000000 / $(getconf CLK_TCK)))
  read -r transactions p99 <<<"$(tpcc_figures)"
  read -r taken job_p99 <<<"$(queue_figures)"
  transactions=$((transactions + 2 * taken))
  echo "$(((period - 1) * 4 / periods + 1)) $micros $transactions" >>"$dir/quarters"
  # A compaction may remove a file while du counts.
  disk=$(du -sm "$dir/q1" 2>/dev/null | cut -f 1 || true)
  printf '%6d %8.0f %8.1f %8d %8.1f %12d %10s %10s\n' "$period" "$nopm" "$p99" $((taken / seconds)) "$job_p99" \
    $((micros / transactions)) "$(resident "$node")" "$disk MiB"
done

most=$(peak "$node")
echo "at most $most resident"
check "$url"
awk -v drift="$drift" '{ micros[$1] += $2; transactions[$1] += $3 } END {
  second = micros[2] / transactions[2]; last = micros[4] / transactions[4]; percent = (last / second - 1) * 100
  printf "CPU per transaction: %.0f us in the second quarter, %.0f us in the last: %+.1f %%\n", second, last, percent
  exit (percent > drift) }' "$dir/quarters"
[ "${most% MiB}" -le 320 ]
