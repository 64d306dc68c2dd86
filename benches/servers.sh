# shellcheck shell=bash disable=SC2154
# Starts PostgreSQL and Quorate below one temporary directory, measures them, and stops them. For `ratios.sh`, `large.sh` and others.
# Sourced from the top folder of the project, with `set -euo pipefail`.
#
# Needs Debian's postgresql and postgresql-contrib (pgbench), and root (PostgreSQL runs as the user postgres).

# Another binary than that of this source is measured with QUORATE=PATH.
if [ -z "${QUORATE:-}" ]; then cargo build --release --quiet; fi
quorate=${QUORATE:-$PWD/target/release/quorate}
pg=$(printf '%s\n' /usr/lib/postgresql/*/bin | sort -V | tail -n 1)
dir=$(mktemp -d "${TMPDIR:-/var/tmp}/ratios.XXXXXX")
chmod 755 "$dir"
chown postgres "$dir" # its sockets lie here
pids=()
# Node N listens on this port plus N for clients, and plus 10 + N for other nodes.
ports=${PORT:-7500}
# Quorate always offers TLS, which libpq takes if it can.
export PGSSLMODE=disable
. benches/panics.sh

as_postgres() { su postgres -c "$*"; }
stop_all() {
  for pid in "${pids[@]}"; do kill "$pid" 2>/dev/null || true; done
  for pid in "${pids[@]}"; do wait "$pid" 2>/dev/null || true; done
  pids=()
  for data in "$dir"/pg-*; do
    if [ -f "$data/postmaster.pid" ]; then as_postgres "$pg/pg_ctl -D $data -m fast -w stop" >/dev/null; fi
  done
}
# A majority serves without a node that has died, so the figures would be those of a smaller cluster.
end_round() {
  for pid in "${pids[@]}"; do kill -0 "$pid" || { tail "$dir"/*.log >&2 && exit 1; }; done
  stop_all
}
finish() {
  local status=$?
  stop_all
  if has_panicked "$dir"; then status=1; fi
  rm -rf "$dir"
  exit "$status"
}
trap finish EXIT

pg_settings() {
  printf "listen_addresses='127.0.0.1'\nport=%s\nunix_socket_directories='%s'\nshared_buffers=1GB\nfsync=on\n" "$1" "$dir"
  printf "synchronous_commit=on\nmax_connections=200\nmax_wal_size=8GB\nhot_standby=on\n"
  # With the default, transactions at SERIALIZABLE end with "out of shared memory" now and then.
  printf "max_pred_locks_per_transaction=1024\n"
  # A sequential scan of a small table locks all of it at SERIALIZABLE: an analyzed PostgreSQL would be three times slower.
  printf "enable_seqscan=%s\n" "${seqscan:-off}"
}
# Each of these starts what it finds, and makes it first when there is nothing.
pg_start() { as_postgres "$pg/pg_ctl -D $dir/$1 -l $dir/$1/log -w start" >/dev/null; }
pg_primary() { # NAME PORT
  if [ ! -d "$dir/$1" ]; then
    mkdir "$dir/$1" && chown postgres "$dir/$1"
    as_postgres "$pg/initdb -D $dir/$1 -A trust -U postgres --locale=C -E UTF8" >/dev/null
    pg_settings "$2" >>"$dir/$1/postgresql.conf"
  fi
  pg_start "$1"
}
pg_standby() { # NAME PORT PRIMARY_PORT
  if [ ! -d "$dir/$1" ]; then
    mkdir -m 700 "$dir/$1" && chown postgres "$dir/$1"
    as_postgres "$pg/pg_basebackup -h 127.0.0.1 -p $3 -U postgres -D $dir/$1 -R -d 'host=127.0.0.1 port=$3 user=postgres application_name=$1'"
    printf "port=%s\n" "$2" >>"$dir/$1/postgresql.conf"
  fi
  pg_start "$1"
}
# The binary that runs the nodes, and what their directories are called: `q1`, `q2`, ...
server=$quorate nodes=q
quorate_node() { # NUMBER [--join TOKEN]
  local n=$1
  shift
  # A start overwrites the log of the one before.
  if has_panicked "$dir"; then exit 1; fi
  # As much memory for what was read as PostgreSQL's shared_buffers above.
  "$server" start "$dir/$nodes$n" "${memory:---cache=1GiB}" --sql-addr "127.0.0.1:$((ports + n))" --node-addr "127.0.0.1:$((ports + 10 + n))" \
    "$@" >"$dir/$nodes$n.log" 2>&1 &
  pids+=($!)
}
answers() { # NUMBER: waits for the node that was started last
  for _ in $(seq 100); do
    kill -0 "${pids[-1]}" 2>/dev/null || break
    psql -qAt -h 127.0.0.1 -p "$((ports + $1))" -U root postgres -c 'select 1' >/dev/null 2>&1 && return
    sleep 0.2
  done
  echo "node $1 does not answer:" >&2
  cat "$dir/$nodes$1.log" >&2
  exit 1
}

field() { python3 -c "import json,sys; print(json.load(open(sys.argv[1]))[sys.argv[2]])" "$1" "$2"; }
median() { sort -n | awk '{ v[NR] = $1 } END { print v[int((NR + 1) / 2)] }'; }
# TPC-C, with the $warehouses, $clients and $seconds of the script that sources this.
tpcc() { # URL PROTOCOL SEED RAMP -> NOPM
  "$quorate" bench tpcc run --url "$1" --protocol "$2" -w "$warehouses" --clients "$clients" \
    --duration "${seconds}s" --ramp "$4s" --seed "$3" --json >"$dir/run.json" 2>"$dir/run.err" ||
    { cat "$dir/run.err" "$dir/run.json" >&2 && return 1; }
  field "$dir/run.json" nopm
}
load() { "$quorate" bench tpcc init --url "$1" -w "$warehouses" >/dev/null; }
check() { "$quorate" bench tpcc check --url "$1" -w "$warehouses"; }
# Gives each of pgbench's tables ranges of its own, as they have in a database of some size.
split_pgbench() { # URL
  local table
  for table in accounts branches history tellers; do psql -q -v ON_ERROR_STOP=1 -c "alter table pgbench_$table split at values (0)" "$1"; done
}
ratio() { awk -v a="$1" -v b="$2" 'BEGIN { printf "%.2f", a / b }'; }
resident() { awk '/VmRSS/ { printf "%.0f MiB\n", $2 / 1024 }' "/proc/$1/status"; }
peak() { awk '/VmHWM/ { printf "%.0f MiB\n", $2 / 1024 }' "/proc/$1/status"; }
cpu_ticks_of() { local sum=0 pid; for pid in "$@"; do sum=$((sum + $(awk '{ print $14 + $15 }' "/proc/$pid/stat"))); done; echo "$sum"; }
cpu_ticks() { cpu_ticks_of "${pids[@]}"; }
family_ticks() { # PID: with its children, also those that have ended
  local pid
  # A child that is reaped between the two readings of its parent may have been missed, so the count is then repeated.
  until for pid in "$1" $(pgrep -P "$1") "$1"; do cat "/proc/$pid/stat" 2>/dev/null || true; done | awk '
    { own = $14 + $15; reaped = $16 + $17; sum += own + reaped } NR == 1 { first = reaped }
    END { if (reaped != first) exit 1; print sum - own - reaped }'; do :; done
}
server_ticks() { # postgres|quorate: of all its servers that run
  local file sum=0
  if [ "$1" = quorate ]; then cpu_ticks && return; fi
  for file in "$dir"/pg-*/postmaster.pid; do sum=$((sum + $(family_ticks "$(head -n 1 "$file")"))); done
  echo "$sum"
}
# Prints the ratio of each turn, from two files with a line for each: the second figure over the first.
turn_ratios() { paste "$1" "$2" | awk '{ printf "%.3f\n", $2 / $1 }'; }
