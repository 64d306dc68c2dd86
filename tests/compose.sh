#!/usr/bin/env bash
# Starts the three nodes of ops/compose.yaml as plain processes, through their start script. They must form a cluster that asks for
# the password, and form it again after a stop. They listen on all addresses, so this runs in a network namespace of its own; it needs root.
#
#   [QUORATE=PATH] tests/compose.sh
set -euo pipefail
cd "$(dirname "$0")/.."
if [ -z "${IN_NAMESPACE:-}" ]; then
  if [ -z "${QUORATE:-}" ]; then cargo build --release --quiet; fi
  IN_NAMESPACE=1 QUORATE=${QUORATE:-$PWD/target/release/quorate} exec unshare --net tests/compose.sh
fi
ip link set lo up
. benches/nodes.sh
export ROOT_PASSWORD="it's a secret" TOKENS=$dir/tokens
export PGPASSWORD=$ROOT_PASSWORD PGSSLMODE=require PATH=${quorate%/*}:$PATH

up() {
  for n in 3 2 1; do
    DATA=$dir/n$n QUORATE_SQL_ADDR=0.0.0.0:$((port + n)) QUORATE_HTTP_ADDR=0.0.0.0:$((port + 20 + n)) \
      ops/member.sh "$n" --node-addr "127.0.0.1:$((port + 10 + n))" >>"$dir/n$n.log" 2>&1 &
    pids[n]=$!
  done
  for n in 1 2 3; do await replaced "$n" 0; done
}

mkdir "$TOKENS" "$dir"/n{1,2,3}
up
sql 2 'CREATE TABLE t AS SELECT 42 AS n'
if PGPASSWORD=wrong holds 3 'SELECT true'; then fail 'a wrong password is accepted'; fi
for n in 1 2 3; do stop "$n"; done
up
holds 3 'SELECT n = 42 AND (SELECT count(*) = 3 FROM quorate.nodes) FROM t' || fail 'the cluster is another one'
echo 'three members form a cluster, and again after a stop'
