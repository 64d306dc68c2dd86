#!/usr/bin/env bash
# Puts the programs of the releases that the upgrade tests need into a folder, as quorate-COMMIT. The tests find the folder
# through QUORATE_RELEASES. A program is unpacked from ../shared/released beside the checkout, or else built from its commit.
# Usage: tests/released/binaries.sh FOLDER
set -euo pipefail
mkdir -p "${1:?name a folder}"
folder=$(realpath "$1")
cd "$(dirname "$0")/../.."
for commit in 3d2776f9 1aeb4bc3 bb6cd4dd a69c219; do
  program=$folder/quorate-$commit
  archive=../shared/released/$commit/quorate-$commit.xz
  if [ -x "$program" ]; then continue; fi
  if [ -f "$archive" ]; then
    xz -dc "$archive" >"$program.new"
  else
    mkdir -p "$folder/$commit"
    git archive "$commit" | tar -xC "$folder/$commit"
    (cd "$folder/$commit" && cargo build --locked --package quorate-cli --target-dir "$folder/target")
    cp "$folder/target/debug/quorate" "$program.new"
  fi
  chmod +x "$program.new"
  mv "$program.new" "$program"
done
