#!/usr/bin/env bash
# Prisma's client with its adapter for node-postgres. Needs Node.js 20.19 or later.
# shellcheck source=tests/clients/lib.sh
. "$(dirname "$0")/../lib.sh"

# No telemetry, and no download of the engine that only Migrate needs: schema.sql is in the form that Migrate writes.
export CHECKPOINT_DISABLE=1 PRISMA_HIDE_UPDATE_MESSAGE=1 PRISMA_SCHEMA_ENGINE_BINARY=/bin/false
cp "$here"/{app.mjs,schema.prisma} "$cache"
cd "$cache"
npm install --prefix . --prefer-offline --silent --ignore-scripts --no-audit --no-fund prisma@7 @prisma/client@7 @prisma/adapter-pg@7
node_modules/.bin/prisma generate >/dev/null

scenario() { psql -Xq -v ON_ERROR_STOP=1 -f "$here/schema.sql" && node app.mjs; }
compare scenario
