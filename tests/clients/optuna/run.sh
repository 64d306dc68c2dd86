#!/usr/bin/env bash
# Optuna's storage: a study that is resumed, and one with several workers.
# shellcheck source=tests/clients/lib.sh
. "$(dirname "$0")/../lib.sh"

python_client 'optuna==4.*' 'sqlalchemy==2.1.*' 'psycopg[binary]==3.*'
compare python "$here/app.py"
