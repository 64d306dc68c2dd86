#!/bin/bash
# Backup and restore of one table with a secondary index, on one node, beside pg_dump -Fc and COPY. Prints the seconds that pass,
# and the CPU seconds of the node. Needs pg_dump. With POSTGRES, that database gets the table `account` and is dumped too.
#
#   [QUORATE=PATH] [ROWS=1000000] [POSTGRES=URL] benches/backup.sh
set -euo pipefail
cd "$(dirname "$0")/.."
. benches/nodes.sh
rows=${ROWS:-1000000}
table="CREATE TABLE account (id bigint PRIMARY KEY, branch int, owner text, note text); CREATE INDEX ON account (branch)"

ticks() { awk '{ print $14 + $15 }' "/proc/${pids[1]}/stat"; }
measure() { # NAME COMMAND...
  local began=$EPOCHREALTIME before
  before=$(ticks)
  "${@:2}" >/dev/null
  awk -v name="$1" -v a="$began" -v b="$EPOCHREALTIME" -v cpu=$(($(ticks) - before)) -v hz="$(getconf CLK_TCK)" \
    'BEGIN { printf "%-34s %7.3f s %7.2f s of CPU\n", name, b - a, cpu / hz }'
}

head -c $((rows * 24)) /dev/urandom | base64 -w 32 | awk '{ print NR "\t" NR % 1000 "\t" $0 "\tan account that was opened as number " NR }' >"$dir/rows"
start 1
sql 1 "$table"
measure "COPY of $rows rows" sql 1 "\\copy account from '$dir/rows'"
sql 1 "ANALYZE account"
measure "full backup" sql 1 "BACKUP INTO '$dir/store'"
sql 1 "UPDATE account SET note = 'changed' WHERE id IN (SELECT generate_series(1, $rows, $rows / 1000))"
measure "incremental backup of 1,000 rows" sql 1 "BACKUP INTO '$dir/store'"
measure "pg_dump -Fc of the node" pg_dump -Fc -f "$dir/dump" "$(url 1)"
measure "quorate check" "$quorate" check "$dir/n1"
if [ -n "${POSTGRES:-}" ]; then
  psql -q -v ON_ERROR_STOP=1 "$POSTGRES" -c "$table" -c "\\copy account from '$dir/rows'" -c "VACUUM account"
  measure "pg_dump -Fc of PostgreSQL" pg_dump -Fc -t account -f "$dir/dump" "$POSTGRES"
  psql -q "$POSTGRES" -c "DROP TABLE account"
fi
crash 1
rm -r "$dir/n1"
start 1
measure "restore" sql 1 "RESTORE CLUSTER FROM '$dir/store'"
holds 1 "SELECT count(*) = $rows FROM account"
cd "$dir"
du -k dump store/*/pieces/*
