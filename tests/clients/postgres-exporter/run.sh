#!/usr/bin/env bash
# Prometheus's postgres-exporter with its default collectors, as a member of pg_monitor. It listens on PORT+3.
# shellcheck source=tests/clients/lib.sh
. "$(dirname "$0")/../lib.sh"

# The package is only unpacked: installing it would start a service on all addresses.
exporter=$cache/usr/bin/prometheus-postgres-exporter
if [ ! -x "$exporter" ]; then
  apt-get update -qq
  (cd "$work" && apt-get download -qq prometheus-postgres-exporter)
  dpkg --extract "$work"/prometheus-postgres-exporter_*.deb "$cache"
fi
address=127.0.0.1:$((quorate_port + 2))

scenario() {
  local log=$work/exporter-$PGPORT.log metrics=$work/$PGPORT.metrics
  psql -Xq -v ON_ERROR_STOP=1 -c 'CREATE USER prometheus IN ROLE pg_monitor' \
    -c "SELECT slot_name FROM pg_create_logical_replication_slot('watched', 'pgoutput')"
  DATA_SOURCE_NAME="postgresql://prometheus@127.0.0.1:$PGPORT/$PGDATABASE?sslmode=disable" \
    "$exporter" --web.listen-address "$address" >"$log" 2>&1 &
  local process=$!
  others+=("$process")
  await 'the exporter' curl --silent --fail --output "$metrics" "http://$address/metrics"
  kill "$process"
  wait "$process" || true
  if grep -E 'level=(error|warn)' "$log" >&2; then return 1; fi
  grep -x 'pg_up 1' "$metrics"
  grep -x 'pg_exporter_last_scrape_error 0' "$metrics"
  grep '^pg_scrape_collector_success.* 1$' "$metrics"
  grep -E '^pg_settings_(block_size|max_identifier_length|track_activity_query_size_bytes)\{' "$metrics" | sed 's/{.*}//'
  # The names of all other metrics. The servers have different settings.
  grep -oE '^pg_\w+' "$metrics" | grep -v '^pg_settings_' | sort -u
}
compare scenario
