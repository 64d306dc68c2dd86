# shellcheck shell=bash disable=SC2154
# A durable PostgreSQL with logical replication beside the nodes of `nodes.sh`, which is sourced first. It listens on PORT+20.
#
# Needs Debian's postgresql, and root (PostgreSQL runs as the user postgres). PGBIN=FOLDER runs another one.

pgbin=${PGBIN:-/usr/lib/postgresql/15/bin}
pg_port=$((port + 20))
PATH=$pgbin:$PATH

pg_url() { echo "postgres://postgres@127.0.0.1:$pg_port/${1:-postgres}"; }        # [DATABASE]
pg_sql() { psql -qAt -v ON_ERROR_STOP=1 "$(pg_url "${2:-}")" -c "$1"; }           # SQL [DATABASE]
pg_holds() { [ "$(pg_sql "$@" 2>/dev/null)" = t ]; }

start_postgres() {
  local as_postgres=(setpriv --reuid postgres --regid postgres --clear-groups env -C /)
  chmod 755 "$dir"
  install -d -o postgres "$dir/pg"
  "${as_postgres[@]}" initdb -D "$dir/pg" -A trust -U postgres --locale=C -E UTF8 >/dev/null
  # Without enable_seqscan=off, scans of small tables would make TPC-C's serializable transactions conflict.
  "${as_postgres[@]}" postgres -D "$dir/pg" -h 127.0.0.1 -p "$pg_port" -k '' -c wal_level=logical -c shared_buffers=1GB \
    -c max_wal_size=8GB -c max_pred_locks_per_transaction=1024 -c enable_seqscan=off -c wal_retrieve_retry_interval=1s \
    >"$dir/pg.log" 2>&1 &
  await pg_holds 'SELECT true'
}

# The connection string of a PostgreSQL subscriber for these nodes.
hosts() { # NODE...
  local n hosts=() ports=() IFS=,
  for n in "$@"; do hosts+=(127.0.0.1) && ports+=($((port + n))); done
  echo "host=${hosts[*]} port=${ports[*]} user=root dbname=postgres"
}
