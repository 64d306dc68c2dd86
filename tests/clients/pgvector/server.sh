# shellcheck shell=bash disable=SC2154
# Makes the PostgreSQL of lib.sh one with pgvector. Its programs are in the folder PGVECTOR, or come from micromamba.
pg=${PGVECTOR:-$cache/pgvector/bin}
[ -d "$pg" ] || micromamba create --quiet --yes --prefix "$cache/pgvector" --override-channels --channel conda-forge 'postgresql=18' 'pgvector=0.8.1'
