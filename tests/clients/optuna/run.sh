#!/usr/bin/env bash
# Optuna's storage: a study that is resumed, and one with several workers.
# shellcheck source=tests/clients/lib.sh
. "$(dirname "$0")/../lib.sh"

python_client 'optuna==4.*' 'psycopg2-binary==2.*'
compare python "$here/app.py"
