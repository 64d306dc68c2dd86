#!/usr/bin/env bash
# The job queue pg-boss on three nodes, with a worker on each; one node is killed. Needs Node.js 20 or later.
# shellcheck source=tests/clients/lib.sh
. "$(dirname "$0")/../lib.sh"

node_client pg-boss@10.4
start_cluster
compare on_cluster node app.mjs
