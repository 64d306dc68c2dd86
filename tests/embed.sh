#!/usr/bin/env bash
# Installs Quorate as users do, outside of the checkout: from a git address (the last commit), and from the archives of `cargo package`.
# README's example and the shell must run from each, and TPC-C from git. The builds are not optimized, and share a target folder that
# later runs reuse.
#
#   tests/embed.sh [PROGRAM...]
#
# Each PROGRAM is the folder of a crate that was written against an earlier release. It is run against both.
set -euo pipefail
programs=()
for program in "$@"; do programs+=("$(realpath "$program")"); done
root=$(cd "$(dirname "$0")/.." && pwd)
export CARGO_TARGET_DIR=$root/target/embed CARGO_PROFILE_DEV_DEBUG=0 CARGO_PROFILE_DEV_OPT_LEVEL=0 CARGO_INCREMENTAL=0
outside=$(mktemp -d)
trap 'rm -rf "$outside"' EXIT
cp "$root/rust-toolchain.toml" "$outside"

step() { printf '%4d s  %s\n' "$SECONDS" "$1"; }

# There is no lock file: a new program gets the newest dependencies.
new_example() { # NAME README FLAG...: the flags tell `cargo add` where the library is
  cargo new --quiet --vcs none "$1"
  awk '/^```rust/ { inside = 1; next } inside && /^```/ { exit } inside' "$2" >"$1/src/main.rs"
  (cd "$1" && cargo add --quiet "${@:3}" && cargo add --quiet tokio --features macros,rt-multi-thread)
}

run_example() { # NAME
  # The second run finds what the first has committed.
  for balance in 90 80; do
    (cd "$1" && "$CARGO_TARGET_DIR/debug/$1") | diff - <(echo "balance left: $balance")
  done
}

add_programs() { # SOURCE: copies them here, with this source of the library in their manifests
  local program name
  for program in "${programs[@]}"; do
    name=$(sed -n 's/^name = "\(.*\)"/\1/p' "$program/Cargo.toml")
    cp -r --no-preserve=mode "$program" "$name"
    sed -i "/^quorate = /s|path = \"[^\"]*\"|$1|; /^\[workspace\]/d" "$name/Cargo.toml"
  done
}

run_programs() { for name in written-against-*; do (cd "$name" && "$CARGO_TARGET_DIR/debug/$name"); done; }

run_command() { "$1" sql -e 'SELECT 6 * 7' | grep -w 42 >/dev/null; }

cd "$root"
rm -rf "$CARGO_TARGET_DIR/package"
cargo package --quiet --workspace --exclude=quorate-{features,models,tests} --locked --no-verify --allow-dirty
cd "$outside"
git clone --quiet "$root" repository

cargo install --quiet --debug --locked --git "file://$outside/repository" --root installed quorate-cli
run_command installed/bin/quorate
installed/bin/quorate bench tpcc --nodes 1 --duration 5s
step 'the command from git runs the shell and TPC-C'

# One workspace holds all users of a source, so that the library is built once for them.
shopt -s nullglob
mkdir git-users && cd git-users
add_programs "git = \"file://$outside/repository\""
printf '[workspace]\nresolver = "3"\nmembers = ["*"]\n' >Cargo.toml
new_example from-git ../repository/README.md quorate --git "file://$outside/repository"
# README's example must do without the features that the programs turn on.
cargo check --quiet --package from-git
cargo build --quiet
run_example from-git
run_programs
step "the library and ${#programs[@]} programs of earlier releases work from git"

cd "$outside"
mkdir -p archives users
patches=
for archive in "$CARGO_TARGET_DIR"/package/*.crate; do
  name=$(basename "${archive%-[0-9]*}")
  mkdir "archives/$name"
  # -m: with the fixed times of an archive, cargo would take changed sources for built.
  tar -xmzf "$archive" -C "archives/$name" --strip-components 1
  ls "archives/$name"/{README.md,LICENSE-MIT,LICENSE-APACHE} >/dev/null
  if [ "$name" != quorate-cli ]; then patches+="$name = { path = \"../archives/$name\" }"$'\n'; fi
done
mv archives/quorate-cli users
cd users
add_programs 'version = "*"'
printf '[workspace]\nresolver = "3"\nmembers = ["*"]\n[patch.crates-io]\n%s' "$patches" >Cargo.toml
new_example from-package ../archives/quorate/README.md quorate --path "$outside/archives/quorate"
cargo build --quiet
run_command "$CARGO_TARGET_DIR/debug/quorate"
run_example from-package
run_programs
step "the command, the library and ${#programs[@]} programs of earlier releases work from the archives"
