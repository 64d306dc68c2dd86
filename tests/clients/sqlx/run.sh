#!/usr/bin/env bash
# sqlx: migrations up and down, queries, and the types and nullability that its macros ask for.
# shellcheck source=tests/clients/lib.sh
. "$(dirname "$0")/../lib.sh"

# Built from a copy, so that its lock file stays out of the source.
cp -rp "$here/Cargo.toml" "$here/src" "$cache"
(cd "$cache" && nice cargo build --quiet --target-dir target)
compare "$cache/target/debug/sqlx-client" "$here/migrations"
