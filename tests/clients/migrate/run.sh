#!/usr/bin/env bash
# quorate migrate moves a schema with every type under writes, from PostgreSQL 15 and 18 to three nodes. It is killed at growing
# delays until a run completes, and so is --finish. Then PostgreSQL follows on the way back. Needs micromamba for PostgreSQL 18, unless
# NEWER names its folder of programs. Listens on PORT to PORT+7.
# shellcheck source=tests/clients/lib.sh
. "$(dirname "$0")/../lib.sh"

start_cluster
start_newer
scripts=$here/../subscriber

sql() { psql -XqAt -v ON_ERROR_STOP=1 "$@"; }
holds() { [ "$(sql "$1" -c "$2")" = t ]; }
same() { # STEP
  same_rows "$old" "$new"
  echo "migrate: $database is the same after $1"
}

write() { # Asynchronous commits, so that the last ones are not on disk when the writer ends.
  local n=2
  until [ -e "$work/stop" ]; do
    PGOPTIONS='-c synchronous_commit=off' sql "$old" -c 'INSERT INTO counted DEFAULT VALUES'
    if ((++n % 20 == 0 && n <= 100)); then sql "$old" -v n="$n" -f "$scripts/changes.sql" -c 'TRUNCATE event_old'; fi
    sleep 0.05
  done
}

killed_until_done() { # FLAG...
  local tenths status kills=0
  for ((tenths = 1; ; tenths += 1 + tenths / 4)); do
    status=0
    timeout --foreground -s KILL "$((tenths / 10)).$((tenths % 10))" "$quorate" migrate "$old" "$new" "$@" >>"$work/$database.out" 2>&1 || status=$?
    # A run may be killed between its last commit and its exit.
    if [ "$status" = 0 ] || tail -n 2 "$work/$database.out" | grep -q 'no move to this target'; then break; fi
    if [ "$status" != 137 ] || ((++kills > 30)); then tail "$work/$database.out" >&2 && exit 1; fi
  done
  echo "migrate: $database: quorate migrate $* is done after $kills kills"
}

move() { # DATABASE PORT PROGRAMS
  database=$1 old=postgres://root@127.0.0.1:$2/$1 new=postgres://root@127.0.0.1:$quorate_port/$1
  local PATH=$3:$PATH writer
  sql -p "$2" -U root -d postgres -c "ALTER SYSTEM SET wal_receiver_status_interval = 1" -c 'SELECT pg_reload_conf()' \
    -c "CREATE DATABASE $database" >/dev/null
  sql "$old" -f "$scripts/types.sql" -v n=1 -f "$scripts/changes.sql" -c 'CREATE TABLE counted (id serial PRIMARY KEY)' \
    -c 'CREATE MATERIALIZED VIEW total AS SELECT count(*) FROM counted' -c "ALTER DATABASE $database SET DateStyle = 'SQL, DMY'"
  write &
  writer=$!
  killed_until_done
  sql "$old" -v n=2 -f "$scripts/changes.sql"
  touch "$work/stop" && wait "$writer" && rm "$work/stop"
  killed_until_done --finish --way-back
  grep -q 'all are equal' "$work/$database.out"
  same 'the move'
  holds "$old" 'SELECT NOT EXISTS (TABLE pg_replication_slots) AND NOT EXISTS (TABLE pg_publication)'
  holds "$new" "SELECT NOT EXISTS (SELECT FROM pg_subscription) AND to_regnamespace('quorate_migrate') IS NULL"
  holds "$new" 'SELECT (TABLE total) = count(*) FROM counted'

  # These writes come before the subscriber, which must get them, and none of the moved rows.
  sql "$new" -c 'INSERT INTO counted DEFAULT VALUES' -v n=200 -f "$scripts/changes.sql"
  sql "$old" -c "CREATE SUBSCRIPTION quorate_back CONNECTION '$new' PUBLICATION quorate_back
                 WITH (copy_data = false, create_slot = false, slot_name = 'quorate_back_$database')"
  local now
  now=$(sql "$new" -c 'SELECT pg_current_wal_lsn()')
  await 'the way back' holds "$new" "SELECT confirmed_flush_lsn >= '$now' FROM pg_replication_slots"
  same 'the way back'
  sql "$old" -c 'SET client_min_messages = warning' -c 'DROP SUBSCRIPTION quorate_back'
}

move from15 "$postgres_port" "$pg"
move from18 "$newer_port" "$newer"

# A table that is rewritten between the snapshot of a first copy and its lock looks empty, and no change in the stream says so.
old=postgres://root@127.0.0.1:$postgres_port/rewritten new=postgres://root@127.0.0.1:$quorate_port/rewritten
for url in "$old" "$new"; do
  sql "${url%/*}/postgres" -c 'CREATE DATABASE rewritten'
  sql "$url" -c 'CREATE TABLE t (id int PRIMARY KEY, n int)'
done
sql "$old" -c 'INSERT INTO t SELECT i, i FROM generate_series(1, 100) i' -c 'CREATE PUBLICATION t FOR TABLE t'
until [ -e "$work/stop" ]; do echo 'ALTER TABLE t ALTER n TYPE int USING n + 0;'; sleep 0.005; done | sql "$old" &
writer=$!
sql "$new" -c "CREATE SUBSCRIPTION t CONNECTION '$old' PUBLICATION t" 2>/dev/null
sleep 2
touch "$work/stop" && wait "$writer"
await 'the first copy' holds "$new" 'SELECT tables_copied = 1 FROM quorate.subscriptions'
database=rewritten same 'a first copy beside rewrites'
