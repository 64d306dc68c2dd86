#!/usr/bin/env bash
# Types the `sh` blocks of docs/migrating.md as they stand, and expects the lines of each `text` block behind one, whatever their numbers.
# The page uses the default ports, so this runs in a network namespace of its own.
if [ -z "${IN_NAMESPACE:-}" ]; then
  if [ -z "${QUORATE:-}" ]; then cargo build --release --quiet --package quorate-cli --manifest-path "$(dirname "$0")/../../../Cargo.toml" || exit; fi
  export QUORATE=${QUORATE:-$(cd "$(dirname "$0")/../../.." && pwd)/target/release/quorate}
  IN_NAMESPACE=1 PORT=5432 exec unshare --net "$0"
fi
ip link set lo up || exit
# shellcheck source=tests/clients/lib.sh
. "$(dirname "$0")/../lib.sh"

quorate_port=7432
start_servers
psql -Xq -U root postgres -c 'CREATE ROLE postgres SUPERUSER LOGIN'
mkdir "$work/bin" "$work/page"
ln -s "$quorate" "$work/bin/quorate"
PATH=$work/bin:$PATH
unset PGHOST PGSSLMODE PGTZ
cd "$work/page"
awk '/^```sh$/ { file = sprintf("%02d", ++n); to = file ".sh"; next }
     /^```text$/ && closed == NR - 1 { to = file ".txt"; next }
     /^```$/ && to { to = ""; closed = NR; next }
     to { print > to }' "$top/docs/migrating.md"

without_numbers() { sed -E 's/[0-9][0-9.,]*( [KMG]iB)?/N/g; s/ +$//' "$@"; }
for block in *.sh; do
  shown=${block%.sh}.txt
  # Only a block that shows an error may fail.
  if grep -qs '^error: ' "$shown"; then set +e; fi
  # shellcheck source=/dev/null
  . "./$block" >"$block.out" 2>&1
  set -e
  if [ -e "$shown" ]; then diff -u <(without_numbers "$shown") <(without_numbers "$block.out" | grep -Ev '^(copy|stream|compare|last commit): '); fi
done
echo "migrate-manual: $(cat ./*.sh | wc -l) lines of the manual work as it says"
