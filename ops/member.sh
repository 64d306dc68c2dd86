#!/usr/bin/env bash
# Starts node NUMBER of the three in compose.yaml: member.sh NUMBER [FLAG...]
#
# At its first start, node 1 creates the cluster while only it can connect, gives root the password in ROOT_PASSWORD, and leaves
# a token for each other node in the folder TOKENS. Flags and the environment go to `quorate start`.
set -euo pipefail
number=$1
shift
data=${DATA:-/data} tokens=${TOKENS:-/tokens}

found() {
  : "${ROOT_PASSWORD:?set the password of root}"
  quorate start "$data" --quiet --sql-addr 127.0.0.1:0 --http-addr off "$@" &
  until quorate cluster status "$data" >/dev/null 2>&1; do
    kill -0 $!
    sleep 0.2
  done
  quorate sql "$data" --quiet <<<"ALTER ROLE root PASSWORD '${ROOT_PASSWORD//\'/\'\'}';"
  for other in 2 3; do quorate cluster token create "$data" >"$tokens/$other"; done
  kill $!
  wait $!
  touch "$tokens/founded"
}

if [ "$number" = 1 ] && [ ! -e "$tokens/founded" ]; then found "$@"; fi
until [ -e "$tokens/founded" ]; do sleep 0.2; done
if [ "$number" != 1 ]; then
  # A node that has joined already ignores it.
  QUORATE_JOIN=$(<"$tokens/$number")
  export QUORATE_JOIN
fi
exec quorate start "$data" --existing "$@"
