#!/usr/bin/env bash
# A real Prometheus scrapes three nodes on loopback, with the rules of ops/alerts.yaml. They must be silent at first, then fire
# for a backup that is two days old, and for a starved and a killed node. Takes about four minutes; needs Debian, micromamba, faketime and curl.
# Before that, promtool tries the rules on the outages of tests/deploy/alerts.yaml.
#
# QUORATE=PATH runs another binary than that of this source, PROMETHEUS=DIR takes an installed Prometheus. Ports: PORT to PORT+3.
set -euo pipefail
top=$(cd "$(dirname "$0")/.." && pwd)
if [ -z "${QUORATE:-}" ]; then cargo build --release --quiet --package quorate-cli --manifest-path "$top/Cargo.toml"; fi
quorate=${QUORATE:-$top/target/release/quorate}
port=${PORT:-7720}
work=$(mktemp -d)
trap 'jobs -p | xargs -r kill; jobs -p | xargs -r kill -CONT 2>/dev/null || true; wait; rm -rf "$work"' EXIT
cd "$work"
tools=${PROMETHEUS:-$work/prometheus}
[ -d "$tools" ] || micromamba create --quiet --yes --prefix "$tools" --channel conda-forge prometheus
# conda-forge's package lacks promtool. Debian's is only unpacked, since installing it would start a server.
apt-get -qq download prometheus
dpkg-deb --extract prometheus_*.deb debian
debian/usr/bin/promtool test rules "$top/tests/deploy/alerts.yaml"

await() { # WHAT COMMAND...
  for _ in $(seq 300); do
    if "${@:2}" >/dev/null 2>&1; then echo "$1" && return; fi
    sleep 0.5
  done
  echo "in vain: $1" >&2
  exit 1
}
start() { # NUMBER [FLAG...]
  python3 -B "$top/benches/nodes.py" "$quorate" "n$1" 0 0 --http-addr "127.0.0.1:$((port + $1))" "${@:2}" >"n$1.log" 2>&1 &
  await "node $1 is ready" curl --fail "http://127.0.0.1:$((port + $1))/readyz"
}
holds() { curl --silent --data-urlencode "query=$1" "http://127.0.0.1:$port/api/v1/query" | grep -q '"value"'; }

# The backup is made two days ago.
DONT_FAKE_MONOTONIC=1 faketime '2 days ago' "$quorate" sql n1 --quiet -e 'CREATE TABLE t (a int PRIMARY KEY)'
DONT_FAKE_MONOTONIC=1 faketime '2 days ago' "$quorate" backup --quiet n1 "$work/backup"
start 1
for number in 2 3; do start "$number" --join "$("$quorate" cluster token create n1)"; done
third=$!

cat >prometheus.yaml <<END
global: { scrape_interval: 2s, evaluation_interval: 2s }
rule_files: ["$top/ops/alerts.yaml"]
scrape_configs:
  - job_name: quorate
    static_configs: [{ targets: ["127.0.0.1:$((port + 1))", "127.0.0.1:$((port + 2))", "127.0.0.1:$((port + 3))"] }]
END
"$tools/bin/prometheus" --config.file prometheus.yaml --storage.tsdb.path series --web.listen-address "127.0.0.1:$port" 2>prometheus.log &
await 'three nodes are scraped' holds 'sum(up) == 3 and sum(quorate_net_connected) == 6 and min(quorate_replica_lag_entries) == 0'
await 'nothing but the backup is amiss' holds 'absent(ALERTS{alertname!~"QuorateBackupIsOld|QuorateDiskFillsUp"})'
(while kill -STOP "$third" && sleep 0.4 && kill -CONT "$third"; do sleep 0.1; done) &
starver=$!
await 'the starved node is reported' holds 'ALERTS{alertname="QuorateNodeSlow", alertstate="firing", node="3"}'
kill "$starver"
kill -KILL "$third"
await 'the killed node is reported' holds 'ALERTS{alertname="QuorateNodeDown", alertstate="firing", peer="3"}'
await 'the old backup is reported' holds 'ALERTS{alertname="QuorateBackupIsOld", alertstate="firing"}'
"$quorate" backup --quiet n1 "$work/backup"
await 'a new backup ends that' holds 'absent(ALERTS{alertname="QuorateBackupIsOld"})'
