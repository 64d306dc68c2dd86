#!/usr/bin/env bash
# MLflow's tracking store and model registry, with all their migrations.
# shellcheck source=tests/clients/lib.sh
. "$(dirname "$0")/../lib.sh"

export MLFLOW_DISABLE_TELEMETRY=true
python_client 'mlflow-skinny==3.*' 'sqlalchemy==2.0.*' 'alembic==1.*' 'psycopg2-binary==2.*' numpy pandas
cd "$work"
compare python "$here/app.py"
