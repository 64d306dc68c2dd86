#!/usr/bin/env bash
# psycopg2's replication connection on three nodes: a copy at the slot's snapshot, the stream, and the same slot through another node
# after its own was killed.
# shellcheck source=tests/clients/lib.sh
. "$(dirname "$0")/../lib.sh"

python_client 'psycopg2-binary==2.9.*'
start_cluster
compare on_cluster env PYTHONPATH="$here/.." python "$here/app.py"
