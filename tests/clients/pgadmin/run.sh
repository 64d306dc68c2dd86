#!/usr/bin/env bash
# pgAdmin, through the routes that its pages call: connect, dashboard, the whole tree of objects, the query tool, editing rows.
# It listens on PORT+3.
# shellcheck source=tests/clients/lib.sh
. "$(dirname "$0")/../lib.sh"

python_client 'pgadmin4==9.*'
port=$((quorate_port + 2))
export PGADMIN=http://127.0.0.1:$port
cat >"$work/config_local.py" <<CONFIG
DATA_DIR = "$work/pgadmin"
DEFAULT_SERVER = "127.0.0.1"
DEFAULT_SERVER_PORT = $port
SERVER_MODE = False
MASTER_PASSWORD_REQUIRED = False
USE_OS_SECRET_STORAGE = False
UPGRADE_CHECK_ENABLED = False
LLM_ENABLED = False
CONFIG
PYTHONPATH=$work pgadmin4 >"$work/pgadmin.log" 2>&1 &
others+=($!)

scenario() {
  psql -Xq -v ON_ERROR_STOP=1 -f "$here/schema.sql"
  python "$here/browse.py"
}
start_servers
await pgAdmin curl --silent --fail --output /dev/null "$PGADMIN/misc/ping"
compare scenario
