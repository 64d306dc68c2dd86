#!/usr/bin/env bash
# Packs a release for this machine's architecture: a tarball, a Debian package, and SHA256SUMS for both.
#
#   [QUORATE=PATH] ops/package.sh [FOLDER]       into target/packages by default; QUORATE packs that program instead of a new build
#
# Needs cargo, git and Debian's dpkg-dev. The program runs wherever the C library is as new as here. The maintainer of the package is
# DEBFULLNAME with DEBEMAIL, or the author of the last commit. The same commit and program give the same bytes.
set -euo pipefail
umask 022
root=$(realpath "$(dirname "$0")/..")
out=$(realpath -m "${1:-$root/target/packages}")
program=$(realpath -m "${QUORATE:-${CARGO_TARGET_DIR:-$root/target}/release/quorate}")
cd "$root"
if [ -z "${QUORATE:-}" ]; then cargo build --release --locked --package quorate-cli; fi
version=$("$program" --version | cut -d ' ' -f 2)
export SOURCE_DATE_EPOCH=${SOURCE_DATE_EPOCH:-$(git log -1 --format=%ct)}
maintainer="${DEBFULLNAME:-$(git log -1 --format=%an)} <${DEBEMAIL:-$(git log -1 --format=%ae)}>"
stage=$(mktemp -d)
trap 'rm -rf "$stage"' EXIT

# The licences of the linked crates ask that their notices go with the program, and the MPL that it says where their source is.
notices() {
  local crate release licence file
  echo 'The source of each crate is at https://crates.io/crates/NAME/VERSION.'
  cargo tree --locked --package quorate-cli --edges normal,no-proc-macro --prefix none --format '{p} {l}' |
    sed '/^quorate/d; s/ (\*)$//' | LC_ALL=C sort -u | while read -r crate release licence; do
    printf '\n======== %s %s: %s\n\n' "$crate" "$release" "$licence"
    # The notice of a bundled library, such as mimalloc, lies in that library's folder.
    for file in "${CARGO_HOME:-$HOME/.cargo}"/registry/src/*/"$crate-${release#v}"/{,*/}{LICEN[CS]E,COPYING,NOTICE}*; do
      if [[ -f $file && $file != */test_data/* ]]; then cat "$file"; fi
    done
  done
}

lay_out() { # PREFIX: the files of both forms, as they lie below /usr or /usr/local
  local share=$1/share doc=$1/share/doc/quorate
  install -D "$program" "$1/bin/quorate"
  install -D -m 644 ops/quorate.service "$1/lib/systemd/system/quorate.service"
  install -D -m 644 ops/quorate.sysusers "$1/lib/sysusers.d/quorate.conf"
  "$program" completions bash | install -D -m 644 /dev/stdin "$share/bash-completion/completions/quorate"
  "$program" completions fish | install -D -m 644 /dev/stdin "$share/fish/vendor_completions.d/quorate.fish"
  "$program" completions zsh | install -D -m 644 /dev/stdin "$share/zsh/site-functions/_quorate"
  "$program" manpages "$share/man/man1"
  gzip -9n "$share"/man/man1/*
  install -D -m 644 -t "$doc" README.md CHANGELOG.md LICENSE-*
  install -D -m 644 -t "$doc/docs" docs/*
  install -D -m 644 -t "$doc/ops" ops/alerts.yaml ops/haproxy.cfg
  notices | gzip -9n >"$doc/THIRD-PARTY.gz"
}

pack_deb() { # TREE FILE: the tree has the files below usr
  local doc=$1/usr/share/doc/quorate libraries
  mv "$1"/usr/share/zsh/{site-functions,vendor-completions}
  rm "$doc"/LICENSE-*
  cat ops/debian/copyright LICENSE-MIT >"$doc/copyright"
  printf 'quorate (%s) stable; urgency=medium\n\n  * See CHANGELOG.md.\n\n -- %s  %s\n' \
    "$version" "$maintainer" "$(date -uR -d "@$SOURCE_DATE_EPOCH")" | gzip -9n >"$doc/changelog.gz"
  install -D -m 644 ops/debian/lintian-overrides "$1/usr/share/lintian/overrides/quorate"
  install -D -t "$1/DEBIAN" ops/debian/postinst ops/debian/prerm ops/debian/postrm
  # dpkg-shlibdeps insists on the control file of a source package.
  install -D /dev/null "$stage/debian/control"
  libraries=$(cd "$stage" && dpkg-shlibdeps -O "$1/usr/bin/quorate" | sed -n 's/^shlibs:Depends=//p')
  cat >"$1/DEBIAN/control" <<END
$(cat ops/debian/control)
Version: $version
Architecture: $(dpkg --print-architecture)
Maintainer: $maintainer
Installed-Size: $(du -sk --apparent-size "$1/usr" | cut -f 1)
Depends: $libraries, systemd | systemd-standalone-sysusers | systemd-sysusers
END
  (cd "$1" && find usr -type f -print0 | LC_ALL=C sort -z | xargs -0 md5sum >DEBIAN/md5sums)
  dpkg-deb --root-owner-group --build "$1" "$2" >/dev/null
}

name=quorate-$version-$(uname -m)-linux
deb=quorate_${version}_$(dpkg --print-architecture).deb
mkdir -p "$out" "$stage/deb"
lay_out "$stage/$name"
tar --create --directory "$stage" --sort=name --mtime="@$SOURCE_DATE_EPOCH" --owner=0 --group=0 --numeric-owner "$name" |
  gzip -n >"$out/$name.tar.gz"
mv "$stage/$name" "$stage/deb/usr"
pack_deb "$stage/deb" "$out/$deb"
cd "$out"
sha256sum "$name.tar.gz" "$deb" | tee SHA256SUMS
