#!/usr/bin/env bash
# Drives the console in headless Chromium, which must be on PATH, as must psql and Node.js.
#
#   tests/console/run.sh                 the tests, on three processes and on the demo
#   tests/console/run.sh screenshots DIR every page of the demo under load: light, dark, and at the width of a phone
#
# README's picture is overview-light.png of the second. QUORATE=PATH runs another binary than that of this source.
set -euo pipefail
here=$(cd "$(dirname "$0")" && pwd)
if [ -z "${QUORATE:-}" ]; then cargo build --release --quiet --package quorate-cli --manifest-path "$here/../../Cargo.toml"; fi
QUORATE=$(realpath "${QUORATE:-$here/../../target/release/quorate}")
CHROMIUM=$(command -v chromium || command -v chromium-browser)
WORK=$(mktemp -d)
export QUORATE CHROMIUM WORK
trap 'rm -rf "$WORK"' EXIT

cp "$here"/*.mjs "$WORK"
npm install --prefix "$WORK" --silent --ignore-scripts --no-audit --no-fund playwright-core@1
if [ "${1:-}" = screenshots ]; then
  node "$WORK/screenshots.mjs" "${2:?name a folder}"
else
  node --test --test-reporter=spec "$WORK/console.test.mjs"
fi
