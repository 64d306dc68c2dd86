#!/usr/bin/env bash
# Runs README's example as a program outside of the checkout: once with the crate from a git address (the last commit), once
# from the archives of `cargo package`. Both builds share one target folder, which later runs reuse.
#
#   tests/embed.sh [PROGRAM...]
#
# Each PROGRAM is the folder of a crate that was written against an earlier release. It is run against the archives, too.
set -euo pipefail
programs=()
for program in "$@"; do programs+=("$(realpath "$program")"); done
root=$(cd "$(dirname "$0")/.." && pwd)
export CARGO_TARGET_DIR=$root/target/embed CARGO_PROFILE_DEV_DEBUG=0 CARGO_INCREMENTAL=0
outside=$(mktemp -d)
trap 'rm -rf "$outside"' EXIT
cp "$root/rust-toolchain.toml" "$outside"

# example NAME README MANIFEST_LINES. There is no lock file: a new program gets the newest dependencies.
example() {
  cargo new --quiet --vcs none "$outside/$1"
  cd "$outside/$1"
  printf 'tokio = { version = "1", features = ["macros", "rt-multi-thread"] }\n%s\n' "$3" >>Cargo.toml
  awk '/^```rust/ { inside = 1; next } inside && /^```/ { exit } inside' "$2" >src/main.rs
  # The second run finds what the first has committed.
  for balance in 90 80; do
    cargo run --quiet | diff - <(echo "balance left: $balance")
  done
  echo "$1: ok"
}

cd "$root"
rm -rf "$CARGO_TARGET_DIR/package"
cargo package --quiet --workspace --exclude quorate-tests --locked --no-verify --allow-dirty
patches=
for archive in "$CARGO_TARGET_DIR"/package/*.crate; do
  name=$(basename "${archive%-[0-9]*}")
  mkdir "$outside/$name"
  # -m: with the fixed times of an archive, cargo would take changed sources for built.
  tar -xmzf "$archive" -C "$outside/$name" --strip-components 1
  ls "$outside/$name"/{README.md,LICENSE-MIT,LICENSE-APACHE} >/dev/null
  patches+=$'\n'"$name = { path = \"../$name\" }"
done

git clone --quiet "$root" "$outside/repository"
example from-git "$outside/repository/README.md" "quorate = { git = \"file://$outside/repository\" }"
example from-package "$outside/quorate/README.md" $'quorate = "*"\n[patch.crates-io]'"$patches"

for program in "${programs[@]}"; do
  cd "$(mktemp -d "$outside/program.XXXX")"
  cp -r --no-preserve=mode "$program/src" .
  { sed '/^quorate = /s/path = "[^"]*"/version = "*"/' "$program/Cargo.toml" && echo "[patch.crates-io]$patches"; } >Cargo.toml
  cargo run --quiet
done

cd "$outside/quorate-cli"
echo "[patch.crates-io]$patches" >>Cargo.toml
rm Cargo.lock
cargo run --quiet -- sql -e 'SELECT 6 * 7' | grep -w 42 >/dev/null
echo 'command from the package: ok'
