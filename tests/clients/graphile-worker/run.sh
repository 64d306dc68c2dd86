#!/usr/bin/env bash
# The job queue graphile-worker on three nodes, with a worker on each. Needs Node.js 20 or later.
# shellcheck source=tests/clients/lib.sh
. "$(dirname "$0")/../lib.sh"

node_client graphile-worker@0.16
start_cluster
compare on_cluster node app.mjs
