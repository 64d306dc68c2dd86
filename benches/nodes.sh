# What the shell scripts in `tests` share: nodes below one temporary directory, which `nodes.py` starts, and TPC-C in the background.
# Sourced from the top folder of the project, with `set -euo pipefail`. Needs psql and python3.
#
# QUORATE=PATH runs another binary than that of this source. Node N listens on the ports PORT+N and PORT+10+N.

if [ -z "${QUORATE:-}" ]; then cargo build --release --quiet --package quorate-cli; fi
quorate=${QUORATE:-$PWD/target/release/quorate}
port=${PORT:-7600}
dir=$(mktemp -d "${TMPDIR:-/var/tmp}/cluster.XXXXXX")
pids=()
export PGSSLMODE=disable
. benches/panics.sh

stop_all() {
  for pid in $(jobs -p); do { kill -KILL "$pid" && wait "$pid"; } || true; done
  wait
} 2>/dev/null
finish() {
  local status=$?
  stop_all
  if has_panicked "$dir"; then status=1; fi
  if [ "$status" = 0 ]; then rm -rf "$dir"; else echo "failed; the logs are in $dir" >&2 && exit "$status"; fi
}
trap finish EXIT

url() { echo "postgres://root@127.0.0.1:$((port + $1))/postgres"; }
urls() { for n in "$@"; do url "$n"; done | paste -sd,; }
sql() { psql -qAt -v ON_ERROR_STOP=1 "$(url "$1")" -c "$2"; }
holds() { [ "$(sql "$1" "$2" 2>/dev/null)" = t ]; }
is_healthy() { [[ "$("$quorate" cluster status "$dir/n$1" 2>/dev/null)" == Healthy* ]]; }
since() { awk -v a="$1" -v b="$EPOCHREALTIME" 'BEGIN { printf "%.1f s", b - a }'; }
step() { printf '%4d s  %s\n' "$SECONDS" "$1"; }
fail() { echo "$1" >&2 && exit 1; }

await() { # COMMAND...: until it succeeds, for five minutes at most
  local deadline=$((SECONDS + 300))
  until "$@"; do
    if [ "$SECONDS" -gt "$deadline" ]; then echo "timed out: $*" >&2 && exit 1; fi
    sleep 0.3
  done
}

launch() { # NUMBER [FLAG...]
  python3 -B benches/nodes.py "$quorate" "$dir/n$1" $((port + $1)) $((${node_port:-port + 10} + $1)) \
    --dead-node-timeout 10s "${@:2}" >>"$dir/n$1.log" 2>&1 &
  pids[$1]=$!
}
start() { launch "$@" && await holds "$1" 'SELECT true'; }
join() { start "$1" --join "$("$quorate" cluster token create "$dir/n$2")"; } # NUMBER THROUGH
stop() { kill "${pids[$1]}" || fail "node $1 has died"; wait "${pids[$1]}"; }
crash() { kill -KILL "${pids[$1]}" && { wait "${pids[$1]}" || true; }; } 2>/dev/null
three_nodes() {
  start 1
  join 2 1
  join 3 1
  await is_healthy 1
}

replaced() { # ASKED LOST: every range has three voters without the lost node
  holds "$1" "SELECT bool_and(cardinality(replicas) = 3 AND $2 <> ALL(replicas)) FROM quorate.ranges"
}

# Ranges in use are placed by their load, so the bytes of the nodes need not become even.
has_byte_share() { # ASKED NEW [CONDITION]: the new node has half of the mean bytes and meets the condition, and no replica is being copied
  holds "$1" "SELECT size_mb > 0 AND 2 * size_mb >= (SELECT avg(size_mb) FROM quorate.nodes) AND ${3:-true}
    AND (SELECT bool_and(learners = '{}' AND size_mb IS NOT NULL) FROM quorate.ranges) FROM quorate.nodes WHERE node_id = $2"
}

begin_tpcc() { # NAME NODE...: with the $warehouses and $clients of the script; the report goes to $dir/NAME.json
  "$quorate" bench tpcc run --url "$(urls "${@:2}")" -w "$warehouses" --clients "$clients" --duration 1h --ramp 1s --json \
    >"$dir/$1.json" 2>"$dir/$1.err" &
}
# A run that has seen errors exits with a failure; `judge_tpcc` reads its report instead.
end_tpcc() { kill -INT "$1" || fail 'TPC-C has ended by itself'; wait "$1" || true; } # PID
judge_tpcc() { # NAME LOST: it has entered orders, and seen only retryable errors, stopped nodes and so many lost connections
  python3 - "$dir/$1.json" "$@" <<'END'
import collections, json, sys

report, name, lost = json.load(open(sys.argv[1])), sys.argv[2], int(sys.argv[3])
errors = sum((collections.Counter(kind["errors_by_state"]) for kind in report["types"]), collections.Counter())
print(f"{name} run: {report['new_orders'][0]} new orders, retried {report['retried']}, errors {dict(errors)}")
assert report["new_orders"][0] > 0 and errors["08006"] <= lost, report["first_error"]
assert set(errors) <= {"40001", "40P01", "57P01", "08006"}, report["first_error"]
END
}
