#!/usr/bin/env bash
# Starts the three nodes of ops/compose.yaml as plain processes, through their start script. They must form a cluster that asks for
# the password, and form it again after a stop. See benches/nodes.sh for QUORATE and PORT.
set -euo pipefail
cd "$(dirname "$0")/.."
. benches/nodes.sh
export ROOT_PASSWORD="it's a secret" TOKENS=$dir/tokens QUORATE_REQUIRE_PASSWORD=true
export PGPASSWORD=$ROOT_PASSWORD PATH=${quorate%/*}:$PATH

up() {
  for n in 3 2 1; do
    DATA=$dir/n$n QUORATE_SQL_ADDR=127.0.0.1:$((port + n)) QUORATE_HTTP_ADDR=off \
      ops/member.sh "$n" --node-addr "127.0.0.1:$((port + 10 + n))" >>"$dir/n$n.log" 2>&1 &
    pids[n]=$!
  done
  for n in 1 2 3; do await replaced "$n" 0; done
}

mkdir "$TOKENS" "$dir"/n{1,2,3}
up
sql 2 'CREATE TABLE t AS SELECT 42 AS n'
if PGPASSWORD=wrong holds 3 'SELECT true'; then fail 'a wrong password is accepted'; fi
kill "${pids[@]}"
wait "${pids[@]}"
up
holds 3 'SELECT n = 42 AND (SELECT count(*) = 3 FROM quorate.nodes) FROM t' || fail 'the cluster is another one'
echo 'three members form a cluster, and again after a stop'
