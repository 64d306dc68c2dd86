#!/usr/bin/env bash
# The job queue procrastinate on three nodes, with a worker on each; one node is killed together with its worker.
# shellcheck source=tests/clients/lib.sh
. "$(dirname "$0")/../lib.sh"

python_client 'procrastinate==3.10.*' 'psycopg[binary,pool]'
start_cluster
# It does not retry a serialization failure.
on quorate postgres psql -Xqc "ALTER ROLE root SET default_transaction_isolation = 'read committed'"
compare on_cluster python "$here/app.py"
