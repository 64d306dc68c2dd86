#!/usr/bin/env bash
# Puts the programs of the releases that the upgrade tests need into a folder, as quorate-COMMIT. The tests find the folder
# through QUORATE_RELEASES. A program is unpacked from ../shared/released beside the checkout, or else built from its commit.
#
#   [PROFILE=release] tests/released/binaries.sh FOLDER [COMMIT...]     PROFILE is that of a build; dev by default
set -euo pipefail
mkdir -p "${1:?name a folder}"
folder=$(realpath "$1")
cd "$(dirname "$0")/../.."
profile=${PROFILE:-dev}
shift
if [ $# = 0 ]; then set -- 3d2776f9 1aeb4bc3 bb6cd4dd a69c219; fi
for commit in "$@"; do
  program=$folder/quorate-$commit
  archive=../shared/released/$commit/quorate-$commit.xz
  if [ -x "$program" ]; then continue; fi
  if [ -f "$archive" ]; then
    xz -dc "$archive" >"$program.new"
  else
    mkdir -p "$folder/$commit"
    git archive "$commit" | tar -xC "$folder/$commit"
    (cd "$folder/$commit" && cargo build --locked --profile "$profile" --package quorate-cli --target-dir "$folder/target")
    cp "$folder/target/${profile/dev/debug}/quorate" "$program.new"
  fi
  chmod +x "$program.new"
  mv "$program.new" "$program"
done
