#!/usr/bin/env bash
# pg_activity in a terminal: its header, the running, waiting and blocking queries, and ending a session.
# shellcheck source=tests/clients/lib.sh
. "$(dirname "$0")/../lib.sh"

python_client 'pg_activity==3.6.*' 'psycopg[binary]' pexpect pyte
export XDG_CONFIG_HOME=$work
compare python "$here/watch.py"
