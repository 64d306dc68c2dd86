#!/usr/bin/env bash
# TypeORM: schema synchronization of new, unchanged and changed entities, upserts, relations and locks. Needs Node.js 20 or later.
# shellcheck source=tests/clients/lib.sh
. "$(dirname "$0")/../lib.sh"

node_client typeorm@0.3 pg@8
compare node app.mjs
