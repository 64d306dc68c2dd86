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

move() { # DATABASE PORT PROGRAMS FLAG...
  database=$1 old=postgres://root@127.0.0.1:$2/$1 new=postgres://root@127.0.0.1:$quorate_port/$1
  local PATH=$3:$PATH writer
  sql -p "$2" -U root -d postgres -c "ALTER SYSTEM SET wal_receiver_status_interval = 1" -c 'SELECT pg_reload_conf()' \
    -c "CREATE DATABASE $database TEMPLATE template0 LOCALE 'C.UTF-8'" >/dev/null
  sql "$old" -f "$scripts/types.sql" -v n=1 -f "$scripts/changes.sql" -c 'CREATE TABLE counted (id serial PRIMARY KEY)' \
    -c 'CREATE MATERIALIZED VIEW total AS SELECT count(*) FROM counted' -c "ALTER DATABASE $database SET DateStyle = 'SQL, DMY'"
  write &
  writer=$!
  killed_until_done "${@:4}"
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
# PostgreSQL 18 has other English stems.
move from18 "$newer_port" "$newer" --accept-losses

# PostgreSQL reads a table by its newest name, partitions and file, also at an older snapshot, and no change in the stream says so.
# A new slot waits for two generations of open transactions. So one of the third commits between a first copy's snapshot and its lock.
is_open() { holds "$old" "SELECT count(backend_xid) = 1 FROM pg_stat_activity WHERE application_name = '$1' AND state LIKE 'idle%'"; }
is_awaited() { holds "$old" "SELECT count(*) > 0 FROM pg_stat_activity w, pg_stat_activity h WHERE h.application_name = '$1' AND h.pid = ANY (pg_blocking_pids(w.pid))"; }
open() { # NAME SQL: a transaction that lasts as long as the file of its name
  touch "$work/$1"
  { echo "BEGIN; $2;" && while [ -e "$work/$1" ]; do sleep 0.05; done && echo 'COMMIT;'; } | PGAPPNAME=$1 sql "$old" >/dev/null &
  await "transaction $1" is_open "$1"
}
end_when_awaited() { await "a wait for transaction $1" is_awaited "$1" && rm "$work/$1"; }

beside_first_copy() { # DATABASE SQL
  old=postgres://root@127.0.0.1:$postgres_port/$1 new=postgres://root@127.0.0.1:$quorate_port/$1
  for url in "$old" "$new"; do sql "${url%/*}/postgres" -c "CREATE DATABASE $1"; done
  sql "$new" -c 'CREATE TABLE t (id int PRIMARY KEY, n int)'
  sql "$old" -c 'CREATE TABLE t (id int PRIMARY KEY, n int) PARTITION BY RANGE (id); CREATE TABLE u (LIKE t INCLUDING ALL);
    CREATE TABLE low PARTITION OF t FOR VALUES FROM (0) TO (5); CREATE TABLE high PARTITION OF t FOR VALUES FROM (5) TO (10);
    INSERT INTO t VALUES (1, 1), (6, 6); INSERT INTO u VALUES (11, 11), (12, 12);
    CREATE PUBLICATION t FOR TABLE t WITH (publish_via_partition_root)'
  local rows='SELECT array_agg((id, n) ORDER BY id) FROM' name
  sql "$new" -c "CREATE SUBSCRIPTION t CONNECTION '$old' PUBLICATION t WITH (enabled = false)" 2>/dev/null
  open first 'SELECT pg_current_xact_id()'
  sql "$new" -c 'ALTER SUBSCRIPTION t ENABLE'
  await 'the slot of the copy' is_awaited first
  open second 'SELECT pg_current_xact_id()'
  end_when_awaited first
  await 'the slot of the copy' is_awaited second
  open third "LOCK t; $2"
  end_when_awaited second
  end_when_awaited third
  await 'the first copy' holds "$new" "SELECT state = 'streaming' FROM quorate.subscriptions WHERE database_name = '$1'"
  name=$(sql "$old" -c 'SELECT tablename FROM pg_publication_tables')
  diff <(sql "$old" -c "$rows $name") <(sql "$new" -c "$rows t")
  sql "$new" -c 'DROP SUBSCRIPTION t' 2>/dev/null
  echo "migrate: a table that is $1 as its first copy begins is the same"
}

beside_first_copy rewritten 'ALTER TABLE t ALTER n TYPE int USING n + 1'
beside_first_copy renamed 'ALTER TABLE t RENAME TO v'
beside_first_copy swapped 'ALTER TABLE t RENAME TO v; ALTER TABLE u RENAME TO t'
beside_first_copy extended 'DELETE FROM u WHERE id = 12; ALTER TABLE t ATTACH PARTITION u FOR VALUES FROM (10) TO (20)'
beside_first_copy reduced 'INSERT INTO t VALUES (7, 7); ALTER TABLE t DETACH PARTITION high'

# No lock keeps a schema from being renamed while an earlier table is copied. The trigger makes that copy last.
old=postgres://root@127.0.0.1:$postgres_port/schemas new=postgres://root@127.0.0.1:$quorate_port/schemas
for url in "$old" "$new"; do
  sql "${url%/*}/postgres" -c 'CREATE DATABASE schemas'
  sql "$url" -c 'CREATE TABLE slow (id int PRIMARY KEY); CREATE SCHEMA a; CREATE TABLE a.t (id int PRIMARY KEY)'
done
sql "$old" -c 'INSERT INTO slow VALUES (1); INSERT INTO a.t VALUES (1); CREATE SCHEMA b; CREATE TABLE b.t AS SELECT 2 AS id;
  CREATE PUBLICATION t FOR TABLE slow, a.t'
sql "$new" -c "CREATE FUNCTION nap() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN PERFORM pg_sleep(3); RETURN NEW; END';
  CREATE TRIGGER nap BEFORE INSERT ON slow FOR EACH ROW EXECUTE FUNCTION nap(); ALTER TABLE slow ENABLE ALWAYS TRIGGER nap"
sql "$new" -c "CREATE SUBSCRIPTION t CONNECTION '$old' PUBLICATION t" 2>/dev/null
await 'the copy of the first table' holds "$old" "SELECT count(*) > 0 FROM pg_stat_activity WHERE query LIKE 'COPY%slow%'"
sql "$old" -c 'ALTER SCHEMA a RENAME TO c; ALTER SCHEMA b RENAME TO a'
await 'the first copy' holds "$new" "SELECT state = 'streaming' FROM quorate.subscriptions WHERE database_name = 'schemas'"
diff <(sql "$old" -c 'TABLE c.t') <(sql "$new" -c 'TABLE a.t')
sql "$new" -c 'DROP SUBSCRIPTION t' 2>/dev/null
echo 'migrate: a table whose schema is swapped during the first copy is the same'

# PostgreSQL 15 leaves a generated column out of a key without saying so. The target has no key that would show it.
old=postgres://root@127.0.0.1:$postgres_port/partial new=postgres://root@127.0.0.1:$quorate_port/partial
for url in "$old" "$new"; do sql "${url%/*}/postgres" -c 'CREATE DATABASE partial'; done
sql "$old" -c "CREATE TABLE t (shop int, mail text, login text GENERATED ALWAYS AS (lower(mail)) STORED, PRIMARY KEY (shop, login));
  INSERT INTO t VALUES (1, 'Ann'), (1, 'Bo'); CREATE PUBLICATION t FOR TABLE t"
sql "$new" -c 'CREATE TABLE t (shop int, mail text)' -c "CREATE SUBSCRIPTION t CONNECTION '$old' PUBLICATION t" 2>/dev/null
await 'the first copy' holds "$new" 'SELECT count(*) = 2 FROM t'
sql "$old" -c "DELETE FROM t WHERE mail = 'Bo'"
await 'the stop' holds "$new" "SELECT error LIKE '%column \"login\"%' FROM quorate.subscriptions WHERE database_name = 'partial'"
holds "$new" 'SELECT count(*) = 2 FROM t'
sql "$new" -c 'DROP SUBSCRIPTION t' 2>/dev/null
echo 'migrate: a subscription stops at a part of a key'

# shellcheck source=tests/clients/migrate/reports.sh
. "$here/reports.sh"
