#!/usr/bin/env bash
# pg_recvlogical makes a slot, reads it up to a position in text and in binary, goes on where it stopped, and drops it.
# shellcheck source=tests/clients/lib.sh
. "$(dirname "$0")/../lib.sh"

sql() { psql -XqAt -v ON_ERROR_STOP=1 "$@"; }
slot() { timeout 60 "$pg/pg_recvlogical" --dbname "$PGDATABASE" --slot reader --no-loop "$@"; }

receive() { # OPTION...: all commits so far
  local end
  end=$(sql -c 'SELECT pg_current_wal_lsn()')
  : >"$work/messages"
  slot --start --endpos "$end" --file "$work/messages" -o publication_names=shop "$@"
  python3 "$here/../pgoutput.py" "$work/messages"
  # The server handles the last report after the program has ended.
  for _ in $(seq 300); do
    if [ "$(sql -c 'SELECT active FROM pg_replication_slots')" = f ]; then return; fi
    sleep 0.1
  done
  return 1
}

scenario() {
  sql -f "$here/../published.sql"
  slot --create-slot --plugin pgoutput
  slot --create-slot --plugin pgoutput --if-not-exists
  sql -c 'SELECT slot_name, plugin, slot_type, temporary, active FROM pg_replication_slots' -f "$here/../writes.sql"
  receive -o proto_version=1
  sql -c 'UPDATE typed SET big = -1 WHERE id = 1'
  receive -o proto_version=3 -o binary=true -o streaming=on
  slot --drop-slot
  sql -c 'SELECT count(*) FROM pg_replication_slots'
}
compare scenario
