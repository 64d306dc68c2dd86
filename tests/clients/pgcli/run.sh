#!/usr/bin/env bash
# pgcli: the completions that it reads from the catalog, and its backslash commands.
# shellcheck source=tests/clients/lib.sh
. "$(dirname "$0")/../lib.sh"

python_client 'pgcli==4.*' 'psycopg[binary]'
# It writes its configuration at the first import.
export XDG_CONFIG_HOME=$work
compare python "$here/complete.py"
