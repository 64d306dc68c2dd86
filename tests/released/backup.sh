#!/usr/bin/env bash
# Writes an encrypted store with a full and an incremental backup, which every later release must restore.
#
#   tests/released/backup.sh QUORATE tests/released/backup1
set -euo pipefail
quorate=$1 store=$2
dir=$(mktemp -d /var/tmp/released.XXXXXX)
trap 'rm -rf "$dir"' EXIT

echo released >"$dir/key"
"$quorate" sql -q "$dir/db" <"$(dirname "$0")/../tests/engine/backup/objects.sql"
"$quorate" sql -q "$dir/db" -e "INSERT INTO shop.log VALUES ('2024-02-02', 'deleted'); COMMENT ON TABLE shop.orders IS NULL"
"$quorate" backup "$dir/db" "$store" --key-file "$dir/key"
"$quorate" sql -q "$dir/db" -e "DELETE FROM shop.log WHERE line = 'deleted'; COMMENT ON TABLE shop.orders IS 'All orders'"
"$quorate" backup "$dir/db" "$store" --key-file "$dir/key"
