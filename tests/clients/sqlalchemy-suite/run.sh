#!/usr/bin/env bash
# SQLAlchemy's own tests, unmodified: its suite for dialects, and the tests of its PostgreSQL dialect. Arguments name others instead.
# DRIVER=psycopg2 or asyncpg selects another driver.
# shellcheck source=tests/clients/lib.sh
. "$(dirname "$0")/../lib.sh"
python_client 'sqlalchemy[asyncio]==2.0.59' 'psycopg[binary]==3.*' 'psycopg2-binary==2.*' 'asyncpg==0.*' 'pytest==8.*'
python_source sqlalchemy 2.0.59

tests=(test/dialect/test_suite.py test/dialect/postgresql)
if [ $# -gt 0 ]; then tests=("$@"); fi

suite() { # DRIVER TEST...
  # The database that its README.unittests.rst asks for.
  psql -Xq -c 'CREATE DATABASE test' -c "ALTER DATABASE test SET default_text_search_config = 'pg_catalog.english'"
  psql -Xq test -c 'CREATE SCHEMA test_schema' -c 'CREATE SCHEMA test_schema_2' -c 'CREATE EXTENSION btree_gist'
  cd "$source"
  # The tests of several hosts would dial other addresses.
  pytest -q -p no:cacheprovider --tb=short --maxfail=0 --junitxml "$REPORT" -k 'not MultiHost and not multiple_host' \
    --dburi "postgresql+$1://$PGUSER@$PGHOST:$PGPORT/test" "${@:2}"
}
compare_suite suite "${DRIVER:-psycopg}" "${tests[@]}"
