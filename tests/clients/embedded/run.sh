#!/usr/bin/env bash
# sqlx, Diesel and SeaORM on the URL of `Database::serve`: their examples and tests, with the newest versions of each.
# The library is compiled from this source, without optimization. Needs Debian's libpq-dev.
set -euo pipefail
cd "$(dirname "$0")"
top=$(cd ../../.. && pwd)
export CARGO_TARGET_DIR=${CARGO_TARGET_DIR:-$top/target/embedded-clients} CARGO_INCREMENTAL=0
# Clippy compiles this package itself, since `cargo clippy` would check all dependencies a second time.
export RUSTC_WORKSPACE_WRAPPER=clippy-driver

cargo fmt --check
cargo update --quiet
nice cargo test --quiet
for example in examples/*.rs; do nice cargo run --quiet --example "$(basename "$example" .rs)"; done
