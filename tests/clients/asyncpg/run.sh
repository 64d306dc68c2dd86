#!/usr/bin/env bash
# asyncpg, which speaks only the binary format and asks the catalog about each type that it does not know.
# shellcheck source=tests/clients/lib.sh
. "$(dirname "$0")/../lib.sh"

python_client 'asyncpg==0.30.*'
compare python "$here/app.py"
