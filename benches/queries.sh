#!/usr/bin/env bash
# Compares queries beyond point look-ups with PostgreSQL: their answers, and the CPU time of the servers.
#
#   benches/queries.sh web tpch [--scale 1] [--nodes 3] [--query-memory 64MiB] [--only NAME,NAME]
#   benches/queries.sh subqueries
#   benches/queries.sh sort --query-memory 256MiB
#   benches/queries.sh search --timeout 300
#
# Needs Debian's postgresql, root (PostgreSQL runs as the user postgres), Python 3.11, and for tpch `pip install tpchgen-cli`.
# Everything it starts, it stops; everything is below one temporary directory. To keep the loaded data between runs, call
# benches/queries/compare.py with a PostgreSQL of your own; its head has the method.
set -euo pipefail
cd "$(dirname "$0")/.."

seqscan=on
source benches/servers.sh

pg_primary pg-a "$ports"
python3 -B benches/queries/compare.py --postgres "$ports" --port "$ports" --quorate "$quorate" --dir "$dir" "$@"
