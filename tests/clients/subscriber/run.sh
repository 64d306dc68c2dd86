#!/usr/bin/env bash
# An unmodified PostgreSQL subscribes to three nodes, and has the same rows after each step. Needs micromamba for PostgreSQL 18, unless
# NEWER names its folder of programs. Listens on PORT to PORT+7.
# shellcheck source=tests/clients/lib.sh
. "$(dirname "$0")/../lib.sh"

start_cluster
start_newer

sql() { PGOPTIONS='-c client_min_messages=error' psql -XqAt -v ON_ERROR_STOP=1 -U root "$@"; }
source_sql() { sql -p "$quorate_port" -d "$database" "$@"; }
copy_sql() { sql -p "$copy_port" -d "$database" "$@"; }
both() { source_sql "$@" && copy_sql "$@"; }

holds() { [ "$("$1" -c "$2")" = t ]; }

same() { # STEP: waits until the subscriber has confirmed all commits so far, and compares
  await 'the first copy' holds copy_sql "SELECT bool_and(srsubstate = 'r') FROM pg_subscription_rel"
  local now
  now=$(source_sql -c 'SELECT pg_current_wal_lsn()')
  await "$1" holds source_sql "SELECT confirmed_flush_lsn >= '$now' FROM pg_replication_slots WHERE slot_name = '$database'"
  same_rows "postgres://root@127.0.0.1:$copy_port/$database" "postgres://root@127.0.0.1:$quorate_port/$database"
  echo "subscriber: $database is the same after $1"
}

subscribe() { # DATABASE PORT PUBLICATION_OPTIONS SUBSCRIPTION_OPTIONS
  database=$1 copy_port=$2
  sql -p "$quorate_port" -d postgres -c "CREATE DATABASE $database"
  sql -p "$copy_port" -d postgres -c "ALTER SYSTEM SET wal_retrieve_retry_interval = '200ms'" -c 'ALTER SYSTEM SET wal_receiver_status_interval = 1' \
    -c 'SELECT pg_reload_conf()' -c "CREATE DATABASE $database" >/dev/null
  both -f "$here/types.sql" -c 'CREATE TABLE busy (id int PRIMARY KEY, n int)'
  source_sql -v n=1 -f "$here/changes.sql" -c 'INSERT INTO busy SELECT i, 0 FROM generate_series(1, 2000) i' \
    -c "CREATE PUBLICATION everything FOR ALL TABLES WITH ($3)"
  write &
  local writer=$! hosts="host=127.0.0.1,127.0.0.1 port=$((quorate_port + 4)),$((quorate_port + 2))"
  copy_sql -c "CREATE SUBSCRIPTION $database CONNECTION '$hosts user=root dbname=$database' PUBLICATION everything WITH ($4)"
  await 'the first copy' holds copy_sql "SELECT bool_and(srsubstate = 'r') FROM pg_subscription_rel"
  stop_writing "$writer"
  same 'the first copy under writes'
  source_sql -v n=2 -f "$here/changes.sql"
  same 'changes of every type'
}

write() { # A lost or repeated change of these shows in the rows, or stops the subscriber.
  while [ ! -e "$work/stop" ] && kill -0 $$ 2>/dev/null; do
    source_sql -c 'UPDATE busy SET n = n + 1 WHERE id = 1 + (SELECT (random() * 1999)::int)' -c 'INSERT INTO busy SELECT max(id) + 1, 0 FROM busy' \
      2>>"$work/writer.log" || :
  done
}
stop_writing() { touch "$work/stop" && wait "$1" && rm "$work/stop"; }

streams_through() { # PORT
  holds source_sql "SELECT count(*) = 1 FROM pg_stat_replication JOIN pg_stat_activity USING (pid) JOIN quorate.nodes USING (node_id)
    WHERE sql_address LIKE '%:$1'"
}

unsubscribe() {
  copy_sql -c "DROP SUBSCRIPTION $database"
  holds source_sql 'SELECT count(*) = 0 FROM pg_replication_slots'
}

subscribe binary18 "$newer_port" 'publish_via_partition_root = false' 'binary = true'
source_sql -c 'TRUNCATE event_old'
same 'TRUNCATE of a partition'
unsubscribe

subscribe text15 "$postgres_port" 'publish_via_partition_root = true' 'streaming = on'
source_sql -c 'TRUNCATE event_old' -c "INSERT INTO event VALUES (1, '2020-01-01', 'again')"
same 'TRUNCATE of a partition'
source_sql -c 'ALTER TABLE parent ALTER n TYPE bigint USING n * 100' -c 'ALTER TABLE busy ALTER n TYPE numeric USING n + 1'
same 'rewrites'
copy_sql -c "ALTER TABLE seat ADD extra text DEFAULT 'new'"
source_sql -c "ALTER TABLE seat ADD extra text DEFAULT 'new'" -c "UPDATE seat SET extra = 'set' WHERE id % 2 = 0"
same 'ADD COLUMN'
source_sql -c 'ALTER TABLE event DETACH PARTITION event_new' -c 'ALTER TABLE event_new SET UNLOGGED' -c 'UPDATE event_new SET id = -id' \
  -c 'ALTER TABLE event_new SET LOGGED' -c "ALTER TABLE event ATTACH PARTITION event_new FOR VALUES FROM ('2030-01-01') TO (MAXVALUE)"
same 'DETACH and ATTACH'
both -c 'CREATE TABLE later (id int PRIMARY KEY, n int)'
source_sql -c 'INSERT INTO later VALUES (1, 1)'
copy_sql -c "ALTER SUBSCRIPTION $database REFRESH PUBLICATION"
source_sql -c 'INSERT INTO later VALUES (2, 2)'
same 'REFRESH PUBLICATION'

# The subscriber stops at a row near the end of a commit that has more changes than positions, and its stream is cut there.
copy_sql -c "CREATE FUNCTION stall() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN PERFORM pg_sleep(4); RETURN NEW; END'" \
  -c 'CREATE TRIGGER stall BEFORE INSERT ON later FOR EACH ROW WHEN (NEW.id = 66000) EXECUTE FUNCTION stall()' \
  -c 'ALTER TABLE later ENABLE ALWAYS TRIGGER stall'
source_sql -c 'INSERT INTO later SELECT i, i FROM generate_series(3, 70002) i'
stalled="FROM pg_stat_activity WHERE wait_event = 'PgSleep'"
await 'the large commit' holds copy_sql "SELECT count(*) = 1 $stalled"
source_sql -c 'SELECT pg_terminate_backend(active_pid) FROM pg_replication_slots' >/dev/null
copy_sql -c "SELECT pg_terminate_backend(pid) $stalled" >/dev/null
same 'a cut inside 70,000 rows'

write &
writer=$!
sleep 1
streams_through $((quorate_port + 4))
kill -9 "${others[1]}"
await 'another node' streams_through $((quorate_port + 2))
stop_writing "$writer"
same 'the loss of a node'
unsubscribe
