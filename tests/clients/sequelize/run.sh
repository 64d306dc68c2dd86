#!/usr/bin/env bash
# Sequelize: sync, enums, findOrCreate, associations and transactions. Needs Node.js 20 or later.
# shellcheck source=tests/clients/lib.sh
. "$(dirname "$0")/../lib.sh"

node_client sequelize@6 pg@8
compare node app.mjs
