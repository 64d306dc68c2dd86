#!/bin/bash
# Vector search beside pgvector, on the embeddings of WordNet's 117,000 glosses. All processes share this machine.
#
#   PGBIN=FOLDER [QUORATE=PATH] [VECTOR_CACHE=target/vectors] [ROWS=all] [QUERIES=300] benches/vectors.sh [PART...]
#
#   exact    the ten nearest rows without an index, by each distance of vector and by one of halfvec
#   build    CREATE INDEX; then recall against time, without a filter and with one that keeps 1 %
#   fill     loads a table that has the index, and searches it; pgvector needs about 8 minutes for it
#   sorted   Quorate's recall after such a load in an order by topic
#   replace  Quorate's recall after half of the rows were replaced by those of other topics
#   large    CREATE INDEX and recall with ten times the rows; needs about 20 minutes, and runs only if it is named
#
# PGBIN holds a PostgreSQL with pgvector, which the user postgres may read:
#   micromamba create -p /var/tmp/pgvector -c conda-forge postgresql=18 pgvector; export PGBIN=/var/tmp/pgvector/bin
# The first run downloads Debian's wordnet-base and a model from Hugging Face, and embeds for a quarter of an hour of CPU time.
# benches/vectors/embed.py credits both; benches/vectors/compare.py has the method.
set -euo pipefail
cd "$(dirname "$0")/.."
[ -x "${PGBIN:-}/postgres" ] || { echo "set PGBIN to the programs of a PostgreSQL with pgvector" >&2 && exit 2; }
cache=${VECTOR_CACHE:-target/vectors}

benches/vectors/prepare.sh "$cache" >&2
# With more threads, NumPy would spin beside the servers.
OPENBLAS_NUM_THREADS=1 exec "$cache/venv/bin/python" -B benches/vectors/compare.py "$cache/glosses.npy" "$@" \
  ${ROWS:+--rows "$ROWS"} ${QUERIES:+--queries "$QUERIES"}
