#!/usr/bin/env bash
# Packs a release with ops/package.sh, installs the tarball and the Debian package as the manual says, and runs the shell and TPC-C from
# each. The node has the command and the user of the systemd unit. The checkout is hidden meanwhile, and all changes go to overlays that
# end with the test.
#
#   [QUORATE=PATH] tests/packages.sh
#
# Needs root, and Debian's dpkg-dev, fish, man-db, systemd and zsh.
set -euo pipefail
cd "$(dirname "$0")/.."
if [ -z "${IN_NAMESPACE:-}" ]; then
  IN_NAMESPACE=1 exec unshare --net --pid --mount-proc --kill-child tests/packages.sh
fi
checkout=$PWD work=$(mktemp -d "${TMPDIR:-/var/tmp}/packages.XXXXXX")
fail() { echo "$1" >&2 && exit 1; }
. benches/panics.sh

overlay() { # NAME: hides the changes from the machine
  local folder layer
  for folder in /usr /etc /var/lib /var/log /var/cache; do
    layer=$work/$1/${folder##*/}
    mkdir -p "$layer"/{upper,work}
    mount -t overlay overlay -o "lowerdir=$folder,upperdir=$layer/upper,workdir=$layer/work" "$folder"
  done
}

setting() { sed -n "s/^$1=//p" "$unit"; }
is_up() { quorate sql "$url" -e 'SELECT 1' >/dev/null 2>&1; }
start() { # COMMAND...: as the unit's user
  setpriv --reuid "$(setting User)" --regid "$(setting User)" --clear-groups "$@" >>"$work/node.log" 2>&1 &
  node=$!
  until is_up; do
    kill -0 "$node" || fail "$(cat "$work/node.log")"
    sleep 0.2
  done
}
start_unit() {
  local command
  read -ra command <<<"$(setting ExecStart)"
  start "${command[@]}"
}
stop() { kill "$node" && wait "$node"; }

try() { # PREFIX
  unit=$1/lib/systemd/system/quorate.service url=postgres://root@127.0.0.1:7432/postgres
  [ "$(command -v quorate)" = "$1/bin/quorate" ] || fail "the program is not in $1"
  systemd-analyze verify quorate.service
  [[ $(man quorate-cluster-status) == *'quorate cluster status '* ]] || fail 'a manual page is missing'
  bash -ec ". $1/share/bash-completion/completions/quorate; complete -p quorate" >/dev/null
  [[ $(fish -c 'complete -C "quorate clu"') == cluster* ]] || fail 'fish does not complete'
  # shellcheck disable=SC2016 # zsh expands it
  zsh -fc 'autoload compinit; compinit -Du; [[ -n $_comps[quorate] ]]' || fail 'zsh does not complete'

  # The shell needs no server.
  printf 'n\n6\n7\n' >numbers.csv
  quorate sql -q --format csv numbers.csv <<<'SELECT sum(n) FROM numbers;' | diff - <(printf 'sum\n13\n')

  start quorate start /var/lib/quorate
  stop
  start_unit
  quorate bench tpcc --url "$url" --duration 5s --clients 4
  stop
}

from_tarball() {
  tar -xf quorate-*.tar.gz -C /usr/local --strip-components=1 --no-overwrite-dir
  systemd-sysusers quorate.conf
  install -d -o quorate -g quorate -m 700 /var/lib/quorate
  try /usr/local
}

from_deb() {
  dpkg --install quorate_*.deb
  try /usr
  [ -z "$(dpkg --verify quorate)" ] || fail 'the installed files differ from their checksums'
  dpkg --purge quorate
  [ ! -e /usr/bin/quorate ] || fail 'the purge has left the program'
  dpkg --install quorate_*.deb
  start_unit
  quorate bench tpcc check --url "$url"
  stop
}

# The fastest compression, since a debug build is large.
DPKG_DEB_COMPRESSOR_LEVEL=1 ops/package.sh "$work"
cd "$work"
sha256sum --check --quiet SHA256SUMS
ip link set lo up
mount -t tmpfs tmpfs "$checkout"
mount -t tmpfs tmpfs /run
[ ! -e /var/lib/quorate ] || fail 'this machine has a node of its own'
export PATH=/usr/local/bin:/usr/bin:/usr/sbin XDG_DATA_DIRS=/usr/local/share:/usr/share HOME=$work
unset QUORATE
for form in tarball deb; do
  overlay "$form"
  "from_$form"
  hash -r
  umount --lazy /usr /etc /var/lib /var/log /var/cache
done
if has_panicked "$work"; then exit 1; fi
rm -rf "$work"
echo 'the tarball and the Debian package run the shell and TPC-C, and a purge keeps the data'
