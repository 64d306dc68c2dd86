# shellcheck shell=bash disable=SC2016 # a part expands its own variables
# The beginning of .ci/release and of benches/run: their environment, and the parts that build and install. The sourcing script has set
# the variables that parts.sh names, but for `scratch`. Its next parts join the last stage.
#
# Needs Debian, root and micromamba, and installs the rest. Downloads are kept in RELEASE_CACHE (/var/tmp/quorate-release), which the user
# postgres must be able to read.

unset CARGO_TARGET_DIR
export CARGO_TERM_COLOR=never CARGO_INCREMENTAL=0 QUORATE=$PWD/target/release/quorate
export CACHE=${RELEASE_CACHE:-/var/tmp/quorate-release}
export PGVECTOR=$CACHE/conda/bin
scratch=$CACHE/tmp

version() { # the commit, and a checksum of any changes
  local changes
  changes=$(git diff HEAD && git ls-files -z --others --exclude-standard | xargs -0r cksum)
  echo "$(git rev-parse --short=8 HEAD)${changes:++changes-$(cksum <<<"$changes" | cut -d ' ' -f 1)}"
}
. .ci/parts.sh

stage setup 2
# The command as ops/package.sh builds it. Any other package in the selection could turn on features that users do not get.
part build '' 'cargo build --release --locked --package quorate-cli'
part debian '' 'apt-get update -qq
  .ci/install curl default-jdk-headless iproute2 iptables libpostgresql-jdbc-java libsqlite3-dev openssl procps ruby-activerecord ruby-pg strace valgrind
  .ci/install bubblewrap dpkg-dev fish haproxy libpq-dev linux-perf man-db sysbench systemd zsh'
part conda '' 'micromamba create --quiet --yes --prefix $CACHE/conda --override-channels --channel conda-forge \
  postgresql=18 pgvector=0.8.1 prometheus seaweedfs
  micromamba create --quiet --yes --prefix $CACHE/deploy --override-channels --channel conda-forge \
    docker-compose etcd kubernetes-helm=4 kubernetes-server=1.34'

stage setup 3
# These programs contain the database. With quorate-cli selected, they link the libraries of `build`; shell/Cargo.toml has the features for that.
part testers 'build debian' 'cargo build --release --locked --package quorate-cli --package quorate-tests --package quorate-bench \
  --features quorate-bench/embedded --bin differ --bin simulate --bin embedded'
part python debian 'python3 -m venv $CACHE/python; $CACHE/python/bin/pip install --quiet "psycopg[binary,pool]>=3.3,<4" "tpchgen-cli==2.*"'
