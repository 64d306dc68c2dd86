#!/usr/bin/env bash
# npm's pg-logical-replication with its own parser of pgoutput. It confirms each message by itself, stops, and goes on. Needs Node.js 20.
# shellcheck source=tests/clients/lib.sh
. "$(dirname "$0")/../lib.sh"

node_client pg-logical-replication@2.5
compare node app.mjs "$here/.."
