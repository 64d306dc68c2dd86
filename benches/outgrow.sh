#!/bin/bash
# A table far larger than memory: loads it in one COPY, indexes it, backs it up, restores it, lets two nodes join, and checks it.
# Rows have 250 bytes, a random primary key and two indexes, one of them unique. Needs psql and python3.
#
#   [QUORATE=PATH] [ROWS=20000000] [MEMORY=256] [ISOLATION=serializable] benches/outgrow.sh
#
# Each phase prints its time, the CPU time and the written bytes of all nodes, and the greatest resident size and directory among
# them. The run fails if a row differs, or if a node has taken a quarter more than its MEMORY, which is in MiB.
set -euo pipefail
cd "$(dirname "$0")/.."
. benches/nodes.sh
rows=${ROWS:-20000000} memory=${MEMORY:-256} overdrawn=''

# Prints the rows, and leaves their count and the sums that `verify` expects in a file.
generate() {
  python3 - "$rows" "$dir/sums" <<'END'
import base64, random, sys

rows, sums = int(sys.argv[1]), [0, 0, 0]
random.seed(1)
for first in range(0, rows, 10_000):
    count = min(10_000, rows - first)
    ids, texts = random.randbytes(16 * count), base64.b64encode(random.randbytes(162 * count))
    keys, codes = ids.hex().encode(), [n * 0x9E3779B97F4B % 2**48 for n in range(first, first + count)]
    sys.stdout.buffer.write(b"".join([
        b"%b\t%d\t%d\t%d\t%b\n" % (keys[32 * n : 32 * n + 32], code, code % 99_991, first + n, texts[216 * n : 216 * n + 216])
        for n, code in enumerate(codes)
    ]))
    sums = [sums[0] + sum(keys[::32]), sums[1] + sum(codes), sums[2] + sum(texts[215::216])]
print(rows, *sums, sep="|", file=open(sys.argv[2], "w"))
END
}

of_nodes() { for pid in "${pids[@]}"; do cat "/proc/$pid/$1"; done; } # FILE
ticks() { of_nodes stat | awk '{ sum += $14 + $15 } END { print sum }'; }
written() { of_nodes io | awk '/^wchar/ { sum += $2 } END { printf "%d", sum / 2^20 }'; }
greatest() { sort -n | tail -n 1; }
line() { printf '%-8s %8s %8s %13s %12s %9s\n' "$@"; }

phase() { # NAME COMMAND...
  local began=$SECONDS cpu bytes peak disk
  cpu=$(ticks) bytes=$(written)
  # This resets the peak of the resident size.
  for pid in "${pids[@]}"; do echo 5 >"/proc/$pid/clear_refs"; done
  "${@:2}" >/dev/null
  peak=$(of_nodes status | awk '/^VmHWM/ { print int($2 / 1024) }' | greatest)
  # Files go while they are counted.
  disk=$({ du -sm "$dir"/n? 2>/dev/null || true; } | cut -f1 | greatest)
  line "$1" $((SECONDS - began)) $((($(ticks) - cpu) / $(getconf CLK_TCK))) "$peak" $(($(written) - bytes)) "$disk"
  if ((peak > memory * 5 / 4)); then overdrawn+=" $1"; fi
}

load() {
  generate | sql 1 "BEGIN ISOLATION LEVEL ${ISOLATION:-serializable}; COPY event FROM STDIN; COMMIT"
}
verify() { # NODE
  local sums
  sums=$(sql "$1" 'SELECT count(*), sum(ascii(id::text)), sum(code), sum(ascii(right(body, 1))) FROM event')
  [ "$sums" = "$(<"$dir/sums")" ] || fail "the sums are $sums, and not $(<"$dir/sums")"
}
grow() {
  local deadline=$((SECONDS + 300 + rows / 5000))
  for n in 2 3; do start "$n" --max-memory "${memory}MiB" --join "$("$quorate" cluster token create "$dir/n1")"; done
  until holds 1 'SELECT bool_and(cardinality(replicas) = 3 AND cardinality(learners) = 0) FROM quorate.ranges' && is_healthy 1; do
    if ((SECONDS > deadline)) || ! of_nodes stat; then fail 'the new nodes have not got all ranges'; fi
    sleep 1
  done
}
check() {
  sql 1 'CHECK TABLE event' >"$dir/checked"
  if grep -qv '|ok|' "$dir/checked" || ! grep -q 'indexes: 4' "$dir/checked"; then fail "$(<"$dir/checked")"; fi
}

echo "$rows rows with --max-memory ${memory}MiB"
line phase seconds CPU 'resident MiB' 'written MiB' 'disk MiB'
start 1 --max-memory "${memory}MiB"
sql 1 'CREATE TABLE event (id uuid PRIMARY KEY, code bigint UNIQUE, owner int, at bigint, body text); CREATE INDEX ON event (owner)'
phase load load
phase verify verify 1
phase index sql 1 'CREATE INDEX ON event (at)'
phase backup sql 1 "BACKUP INTO '$dir/store'"
crash 1
rm -r "$dir/n1"
start 1 --max-memory "${memory}MiB"
phase restore sql 1 "RESTORE CLUSTER FROM '$dir/store'"
rm -r "$dir/store"
phase join grow
phase check check
phase verify verify 3
[ -z "$overdrawn" ] || fail "too much memory in:$overdrawn"
