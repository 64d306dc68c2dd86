#!/usr/bin/env bash
# Kysely: its migrator, up and down and from two pools at once, introspection, upserts, JSON helpers, savepoints and streams.
# Needs Node.js 20 or later.
# shellcheck source=tests/clients/lib.sh
. "$(dirname "$0")/../lib.sh"

node_client kysely@0.28 pg@8 pg-cursor@2
compare node app.mjs
