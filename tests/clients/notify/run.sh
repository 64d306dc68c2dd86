#!/usr/bin/env bash
# Notifications from each of three nodes to an idle listener on another. The delays go to standard error.
# shellcheck source=tests/clients/lib.sh
. "$(dirname "$0")/../lib.sh"

python_client 'psycopg[binary]'
start_cluster
compare on_cluster python "$here/app.py"
