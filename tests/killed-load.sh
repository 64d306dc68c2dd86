#!/bin/bash
# One large COPY, with its node killed at moments from its start to its end: all rows or none, and the space comes back.
#
#   [QUORATE=PATH] [ROWS=10000000] [NODES=1] [KILLS=10] tests/killed-load.sh
set -euo pipefail
cd "$(dirname "$0")/.."
. benches/nodes.sh
rows=${ROWS:-10000000} nodes=${NODES:-1} kills=${KILLS:-10}

# MiB of the fullest node. Files go while they are counted.
state() { { du -sm "$dir"/n?/state 2>/dev/null || true; } | cut -f1 | sort -n | tail -n 1; }
has_written() { [ "$(awk '/^wchar/ { print $2 }' "/proc/${pids[1]}/io")" -ge "$1" ] || ! kill -0 "$load" 2>/dev/null; }
# The engine does not merge for less than 32 MiB, of rows or of reserved keys.
has_shrunk() { [ "$(state)" -le 64 ]; }
begin_load() {
  stop_all
  rm -rf "$dir"/n?
  start 1
  for n in $(seq 2 "$nodes"); do join "$n" 1; done
  await is_healthy 1
  sql 1 'CREATE TABLE big (id bigint PRIMARY KEY, t text, n int)'
  sql 1 "\\copy big from '$dir/rows'" 2>/dev/null &
  load=$!
}

head -c $((rows * 48)) /dev/urandom | base64 -w 64 | awk '{ print NR "\t" $0 "\t" NR % 1000 }' >"$dir/rows"
begin_load
wait "$load"
# The moments are told by the bytes that the node has written, which vary less than its speed.
written=$(awk '/^wchar/ { print $2 }' "/proc/${pids[1]}/io")
echo "a whole load: $(state) MiB of state"
for kill in $(seq "$kills"); do
  begin_load
  until has_written $((written * kill / kills)); do sleep 0.02; done
  crash 1
  wait "$load" && least=$rows || least=0
  before=$(state) began=$EPOCHREALTIME
  start 1
  count=$(sql "$nodes" 'SELECT count(*) FROM big')
  if [ "$count" != "$rows" ] && [ "$count" != "$least" ]; then echo "kill $kill: $count of $rows rows" >&2 && exit 1; fi
  if [ "$count" = 0 ]; then await has_shrunk; fi
  echo "kill $kill: $count rows; $before MiB of state at the kill, $(state) MiB after $(since "$began")"
done
