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
#   large    Quorate's CREATE INDEX and recall with ten times the rows; runs only if it is named
#
# PGBIN holds a PostgreSQL with pgvector, which the user postgres may read:
#   micromamba create -p /var/tmp/pgvector -c conda-forge postgresql=18 pgvector; export PGBIN=/var/tmp/pgvector/bin
# The first run downloads Debian's wordnet-base and a model from Hugging Face, and embeds for a quarter of an hour of CPU time.
# benches/vectors/embed.py credits both; benches/vectors/compare.py has the method.
set -euo pipefail
cd "$(dirname "$0")/.."
[ -x "${PGBIN:-}/postgres" ] || { echo "set PGBIN to the programs of a PostgreSQL with pgvector" >&2 && exit 2; }
. benches/nodes.sh
. benches/postgres.sh
cache=${VECTOR_CACHE:-target/vectors}

install_packages() { "$cache/venv/bin/pip" install --quiet --disable-pip-version-check "$@"; }

[ -d "$cache/venv" ] || python3 -m venv "$cache/venv"
install_packages 'numpy==2.*' 'psycopg[binary]==3.*'
if [ ! -f "$cache/glosses.npy" ]; then
  install_packages 'onnxruntime==1.*' 'tokenizers==0.22.*' 'huggingface_hub==1.*'
  (cd "$dir" && apt-get -qq download wordnet-base && dpkg-deb -x wordnet-base_*.deb wordnet)
  HF_HOME=$cache/hub "$cache/venv/bin/python" benches/vectors/embed.py "$dir/wordnet/usr/share/wordnet" "$dir/glosses.npy"
  mv "$dir/glosses.npy" "$cache"
fi

start_postgres
start 1 --cache 1GiB --http-addr off
# With more threads, NumPy would spin beside the servers.
OPENBLAS_NUM_THREADS=1 "$cache/venv/bin/python" -B benches/vectors/compare.py "$cache/glosses.npy" "$@" \
  --pgvector "$(pg_url)" "$(head -n 1 "$dir/pg/postmaster.pid")" --quorate "$(url 1)" "${pids[1]}" \
  ${ROWS:+--rows "$ROWS"} ${QUERIES:+--queries "$QUERIES"}
