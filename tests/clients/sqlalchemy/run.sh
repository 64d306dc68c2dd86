#!/usr/bin/env bash
# SQLAlchemy's ORM and reflection, and Alembic with autogenerate.
# shellcheck source=tests/clients/lib.sh
. "$(dirname "$0")/../lib.sh"

python_client 'sqlalchemy==2.0.*' 'alembic==1.*' 'psycopg[binary]==3.*'
compare python "$here/app.py"
