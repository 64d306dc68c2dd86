# shellcheck shell=bash
# Shared by the scripts that run a client, unmodified, on PostgreSQL and on Quorate. Needs Debian's postgresql, and root.
#
#   . "$(dirname "$0")/../lib.sh"
#   python_client 'django==5.2.*'     # installs into $cache, and puts it on PATH
#   scenario() { python "$here/app.py"; }
#   compare scenario                  # runs on each server with PGHOST, PGPORT, PGUSER, PGDATABASE and DATABASE_URL set
#
# QUORATE=PATH runs another binary than that of this source. The servers listen on loopback, on the ports PORT to PORT+2.
# CLIENT_CACHE=DIR keeps installed clients between runs.
set -euo pipefail

here=$(cd "$(dirname "$0")" && pwd)
top=$(cd "$here/../../.." && pwd)
if [ -z "${QUORATE:-}" ]; then cargo build --release --quiet --package quorate-cli --manifest-path "$top/Cargo.toml"; fi
quorate=${QUORATE:-$top/target/release/quorate}
pg=$(printf '%s\n' /usr/lib/postgresql/*/bin | sort -V | tail -n 1)
postgres_port=${PORT:-7700}
quorate_port=$((postgres_port + 1))
work=$(mktemp -d "${TMPDIR:-/var/tmp}/client.XXXXXX")
chmod 755 "$work"
cache=${CLIENT_CACHE:-$work/cache}/${here##*/}
mkdir -p "$cache"
export PGHOST=127.0.0.1 PGSSLMODE=disable PGTZ=UTC PYTHONPYCACHEPREFIX=$cache/bytecode DO_NOT_TRACK=1

others=()
# shellcheck source=benches/panics.sh
. "$top/benches/panics.sh"

as_postgres() { (cd / && su postgres -c "$*"); }

finish() {
  local status=$?
  for other in "${others[@]}"; do kill "$other" 2>/dev/null && wait "$other"; done || true
  if [ -n "${node:-}" ]; then kill "$node" && wait "$node"; fi || true
  if [ -f "$work/pg/postmaster.pid" ]; then as_postgres "$pg/pg_ctl -D $work/pg -m immediate stop" >/dev/null; fi
  if has_panicked "$work"; then status=1; fi
  if [ "$status" = 0 ]; then rm -rf "$work"; else echo "failed; the logs are in $work" >&2 && exit "$status"; fi
}
trap finish EXIT

start_servers() {
  install -d -o postgres "$work/pg"
  as_postgres "$pg/initdb -D $work/pg -N -A trust -U root --locale=C -E UTF8" >/dev/null
  local options="-p $postgres_port -h 127.0.0.1 -k $work/pg -c fsync=off -c max_prepared_transactions=10 -c wal_level=logical"
  as_postgres "$pg/pg_ctl -D $work/pg -l $work/pg/log -o '$options' -w start" >/dev/null
  python3 -B "$top/benches/nodes.py" "$quorate" "$work/quorate" "$quorate_port" $((quorate_port + 1)) >"$work/quorate.log" 2>&1 &
  node=$!
  for _ in $(seq 300); do
    if psql -XqAt -p "$quorate_port" -U root postgres -c 'SELECT 1' >/dev/null 2>&1; then return; fi
    sleep 0.2
  done
  echo 'Quorate does not answer' >&2
  exit 1
}

# Two more nodes, on the ports PORT+3 to PORT+6. Scenarios get the three addresses in DATABASE_URLS, and in VICTIM the process
# of the last node, to kill it. On PostgreSQL all three are its one address, and VICTIM is empty.
start_cluster() {
  start_servers
  local port
  for port in $((quorate_port + 2)) $((quorate_port + 4)); do
    python3 -B "$top/benches/nodes.py" "$quorate" "$work/quorate$port" "$port" $((port + 1)) --http-addr off \
      --join "$("$quorate" cluster token create "$work/quorate")" >"$work/quorate$port.log" 2>&1 &
    others+=($!)
  done
  for _ in $(seq 600); do
    if [ "$(on quorate postgres psql -XqAtc 'SELECT min(cardinality(replicas)) FROM quorate.ranges')" = 3 ]; then return; fi
    sleep 0.2
  done
  echo 'the ranges do not get three replicas' >&2
  exit 1
}

await() { # WHAT COMMAND...
  for _ in $(seq 600); do
    if "${@:2}"; then return; fi
    sleep 0.2
  done
  echo "${here##*/}: waited in vain for $1" >&2
  exit 1
}

# PostgreSQL 18 on PORT+7. Its programs are in the folder NEWER, or come from micromamba.
start_newer() {
  newer=${NEWER:-$cache/18/bin} newer_port=$((quorate_port + 6))
  [ -d "$newer" ] || micromamba create --quiet --yes --prefix "$cache/18" --override-channels --channel conda-forge 'postgresql=18'
  install -d -o postgres "$work/newer"
  as_postgres "$newer/initdb -D $work/newer -N -A trust -U root --locale=C -E UTF8" >/dev/null
  (cd / && exec setpriv --reuid postgres --regid postgres --init-groups "$newer/postgres" -D "$work/newer" -p "$newer_port" -h 127.0.0.1 \
    -k "$work/newer" -c fsync=off -c wal_level=logical) >"$work/newer.log" 2>&1 &
  others+=($!)
  await 'PostgreSQL 18' pg_isready -q -p "$newer_port"
}

# Makes PostgreSQL one with pgvector. Its programs are in the folder PGVECTOR, or come from micromamba.
with_pgvector() {
  pg=${PGVECTOR:-$cache/pgvector/bin}
  [ -d "$pg" ] || micromamba create --quiet --yes --prefix "$cache/pgvector" --override-channels --channel conda-forge 'postgresql=18' 'pgvector=0.8.1'
}

same_rows() { # POSTGRES_URL QUORATE_URL: in all tables of the schema `public`
  local digest=(psql -XqAt -v ON_ERROR_STOP=1 -f "$top/tests/clients/subscriber/digest.sql")
  "${digest[@]}" "$1" >"$work/postgres.rows"
  "${digest[@]}" "$2" >"$work/quorate.rows"
  [ -s "$work/postgres.rows" ]
  diff -u --label PostgreSQL --label Quorate "$work/postgres.rows" "$work/quorate.rows"
}

on_cluster() { # COMMAND..., inside a scenario
  local step=0 victim='' urls=()
  if [ "$PGPORT" = "$quorate_port" ]; then step=2 victim=${others[1]}; fi
  for port in "$PGPORT" $((PGPORT + step)) $((PGPORT + 2 * step)); do urls+=("postgresql://root@127.0.0.1:$port/$PGDATABASE"); done
  DATABASE_URLS=${urls[*]} VICTIM=$victim "$@"
}

node_client() { # PACKAGE...: installs into $cache, beside a copy of app.mjs, and goes there
  cp "$here/app.mjs" "$cache"
  cd "$cache"
  npm install --prefix . --prefer-offline --silent --ignore-scripts --no-audit --no-fund "$@"
}

debian_client() { # PACKAGE...
  if dpkg -s "$@" >/dev/null 2>&1; then return; fi
  apt-get update -qq && DEBIAN_FRONTEND=noninteractive apt-get install -y -qq --no-install-recommends "$@" >/dev/null
}

python_client() { # REQUIREMENT...
  [ -d "$cache/venv" ] || python3 -m venv "$cache/venv"
  "$cache/venv/bin/pip" install --quiet --disable-pip-version-check --no-compile "$@"
  PATH=$cache/venv/bin:$PATH
}

python_source() { # PACKAGE VERSION: unpacks its source package as $source
  source=$cache/source-$2
  [ ! -d "$source" ] || return 0
  "$cache/venv/bin/pip" download --quiet --disable-pip-version-check --no-deps --no-binary "$1" -d "$work/source" "$1==$2"
  tar xf "$work"/source/*.tar.gz -C "$work/source"
  mv "$work"/source/*/ "$source"
}

on() { # postgres|quorate DATABASE COMMAND...
  local port=$postgres_port
  if [ "$1" = quorate ]; then port=$quorate_port; fi
  SERVER=$1 PGPORT=$port PGUSER=root PGDATABASE=$2 DATABASE_URL=postgresql://root@127.0.0.1:$port/$2 "${@:3}"
}

compare() { # COMMAND...: must succeed in an empty database of each server, and print the same
  [ -n "${node:-}" ] || start_servers
  local server database=client$((++runs))
  for server in postgres quorate; do
    on "$server" postgres psql -Xq -c "CREATE DATABASE $database"
    on "$server" "$database" "$@" >"$work/$server.out"
  done
  diff -u --label PostgreSQL --label Quorate "$work/postgres.out" "$work/quorate.out"
  echo "${here##*/}: $(wc -l <"$work/quorate.out") lines, the same on PostgreSQL and on Quorate"
}
runs=0

compare_suite() { # COMMAND...: runs a client's own tests on each server, and writes a JUnit report to $REPORT; see suite.py
  start_servers
  local server servers=(postgres quorate) kept
  # PostgreSQL's report is kept for as long as it, the client, its settings and the command stay the same.
  kept=$cache/postgres-$({ "$pg/postgres" --version && pip freeze && cat "$here"/*.* "$here/../lib.sh" && echo "$*"; } | cksum | cut -d ' ' -f 1).xml
  if [ -f "$kept" ]; then cp "$kept" "$work/postgres.xml" && servers=(quorate); fi
  for server in "${servers[@]}"; do
    (REPORT=$work/$server.xml on "$server" postgres "$@") >"$work/$server.out" 2>&1 || true
  done
  python3 "$here/../suite.py" "$work/postgres.xml" "$work/quorate.xml" "$here/known.txt"
  cp "$work/postgres.xml" "$kept"
}
