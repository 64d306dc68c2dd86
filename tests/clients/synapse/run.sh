#!/usr/bin/env bash
# Synapse: its schema and background updates, then two users, a room, messages and a search. It listens on loopback, on the port
# PORT+3, and calls nothing: federation, key servers, statistics, pushes and previews are off, and every address is blocked.
# shellcheck source=tests/clients/lib.sh
. "$(dirname "$0")/../lib.sh"

python_client 'matrix-synapse==1.163.*' 'psycopg2-binary==2.9.*'
http_port=$((postgres_port + 3))

configuration() { # DIRECTORY
  cat <<END
server_name: example.invalid
signing_key_path: $1/signing.key
media_store_path: $1/media
macaroon_secret_key: only-for-this-test
listeners:
  - {port: $http_port, bind_addresses: [127.0.0.1], type: http, tls: false, resources: [{names: [client]}]}
database:
  name: psycopg2
  args: {host: $PGHOST, port: $PGPORT, user: $PGUSER, dbname: synapse, cp_min: 2, cp_max: 5}
report_stats: false
trusted_key_servers: []
federation_domain_whitelist: []
federation_sender_instances: []
ip_range_blacklist: [0.0.0.0/0, "::/0"]
url_preview_enabled: false
enable_media_repo: false
push: {enabled: false}
enable_registration: true
enable_registration_without_verification: true
bcrypt_rounds: 4
rc_message: {per_second: 1000, burst_count: 1000}
background_updates: {sleep_enabled: false}
END
}

scenario() {
  local home=$work/synapse.${SERVER:?} status=0
  mkdir "$home"
  psql -Xq -c "CREATE DATABASE synapse ENCODING 'UTF8' LOCALE 'C' TEMPLATE template0"
  configuration "$home" >"$home/homeserver.yaml"
  generate_signing_key -o "$home/signing.key"
  (cd "$home" && exec python -m synapse.app.homeserver -c homeserver.yaml >log 2>&1) &
  local server=$!
  PGDATABASE=synapse python "$here/app.py" "$http_port" "$server" || status=$?
  if kill "$server"; then wait "$server" || true; fi
  if grep -E ' - (ERROR|CRITICAL) - ' "$home/log" >&2; then status=1; fi
  return "$status"
}
compare scenario
