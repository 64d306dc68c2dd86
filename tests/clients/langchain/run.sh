#!/usr/bin/env bash
# LangChain's two vector stores for PostgreSQL, with an embedding that needs no model. The newer one also makes indexes.
# shellcheck source=tests/clients/lib.sh
. "$(dirname "$0")/../lib.sh"
# shellcheck source=tests/clients/pgvector/server.sh
. "$here/../pgvector/server.sh"

export LANGSMITH_TRACING=false LANGSMITH_TRACING_V2=false LANGCHAIN_TRACING_V2=false
python_client 'langchain-postgres==0.0.*' 'psycopg[binary]==3.*'
compare python "$here/app.py"
