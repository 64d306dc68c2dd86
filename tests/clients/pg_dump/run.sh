#!/usr/bin/env bash
# pg_dump, pg_restore and pg_dumpall between PostgreSQL and Quorate, and the shell's .dump: dumped again, a copy equals its source.
# shellcheck source=tests/clients/lib.sh
. "$(dirname "$0")/../lib.sh"
start_servers

load() { psql -Xq -v ON_ERROR_STOP=1 "$@" >/dev/null; }
# Comments name versions, and each dump has a key of its own.
plain() { grep -vE '^(--|\\(un)?restrict |$)'; }
# Each server words the query of a view in its own way, so its columns and rows stand for it.
dump() {
  pg_dump "$@" | plain | awk '!query || /^  WITH /; /^CREATE .*VIEW .* AS$/ { query = 1 } /;$/ { query = 0 }'
  psql -XA -v ON_ERROR_STOP=1 <<<"SELECT format('TABLE %s ORDER BY 1', oid::regclass) FROM pg_class
    WHERE relkind IN ('v', 'm') AND relnamespace = 'shop'::regnamespace ORDER BY 1 \\gexec"
}
same() { diff -u --label "$1" --label "$2" "$work/$1" "$work/$2"; }

fresh() { # SERVER: makes the database `copy` anew
  on "$1" postgres load -c 'SET client_min_messages = warning' -c 'DROP DATABASE IF EXISTS copy' -c 'CREATE DATABASE copy'
}

copy() { # FROM TO FORMAT
  fresh "$2"
  rm -rf "$work/archive"
  case $3 in
    plain) on "$1" source pg_dump | on "$2" copy load ;;
    custom) on "$1" source pg_dump -Fc | on "$2" copy pg_restore --exit-on-error --single-transaction -d copy ;;
    parallel)
      on "$1" source pg_dump -Fd -j 2 -f "$work/archive"
      on "$2" copy pg_restore --exit-on-error -j 2 -d copy "$work/archive"
      ;;
  esac
  on "$2" copy dump >"$work/copy"
  same "$2.source" copy
  if [ "$1" = "$2" ]; then diff -u <(on "$1" source pg_dump | plain) <(on "$2" copy pg_dump | plain); fi
  echo "pg_dump: $3 from $1 to $2 is the same"
}

on postgres postgres load -c 'CREATE ROLE postgres SUPERUSER CREATEROLE CREATEDB LOGIN REPLICATION BYPASSRLS'
for server in postgres quorate; do
  on "$server" postgres load -c 'CREATE DATABASE source' -c "CREATE ROLE clerk LOGIN CONNECTION LIMIT 3" \
    -c 'CREATE ROLE auditor ROLE clerk' -c "ALTER ROLE clerk SET statement_timeout = '5s'"
  on "$server" source load -f "$here/schema.sql"
  on "$server" source dump >"$work/$server.source"
  on "$server" postgres pg_dumpall --globals-only | plain >"$work/$server.roles"
done
same postgres.source quorate.source
same postgres.roles quorate.roles

for format in plain custom parallel; do
  copy quorate postgres "$format"
  copy quorate quorate "$format"
  copy postgres quorate "$format"
done

for server in postgres quorate; do
  fresh "$server"
  "$quorate" sql "postgresql://root@127.0.0.1:$quorate_port/source" -e .dump | on "$server" copy load
  for database in source copy; do
    # The shell leaves out owners, privileges and the comments on schemas.
    on "$server" "$database" dump --no-owner --no-privileges | grep -v '^COMMENT ON SCHEMA' >"$work/$database"
  done
  same source copy
  echo "pg_dump: the shell's dump from quorate to $server is the same"
done

# A whole cluster, into servers that have only their first roles.
fresh quorate
on quorate postgres pg_dumpall | grep -vE '^CREATE ROLE (postgres|root);' >"$work/cluster.sql"
for server in postgres quorate; do
  on "$server" postgres load -c 'DROP DATABASE source' -c 'DROP DATABASE copy' -c 'DROP ROLE clerk, auditor'
  on "$server" postgres load -f "$work/cluster.sql"
  on "$server" source dump >"$work/copy"
  on "$server" postgres pg_dumpall --globals-only | plain >"$work/roles"
  same "$server.source" copy
  same "$server.roles" roles
  echo "pg_dump: pg_dumpall from quorate to $server is the same"
done
