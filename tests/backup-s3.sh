#!/bin/bash
# Backups in an S3 service: SeaweedFS on the loopback address, over HTTP and TLS, with wrong credentials and an outage.
# Needs openssl and curl, and micromamba unless WEED names the program. It listens on PORT+20 to PORT+24, and 10000 above.
#
#   [QUORATE=PATH] [WEED=PATH] [ROWS=300000] tests/backup-s3.sh
set -euo pipefail
cd "$(dirname "$0")/.."
. benches/nodes.sh
rows=${ROWS:-300000} weed=${WEED:-$dir/weed/bin/weed}
[ -n "${WEED:-}" ] || micromamba create --quiet --yes --prefix "$dir/weed" --override-channels --channel conda-forge seaweedfs
export AWS_ACCESS_KEY_ID=tester AWS_SECRET_ACCESS_KEY=not-for-the-log AWS_ENDPOINT_URL=http://127.0.0.1:$((port + 23))
unset AWS_SESSION_TOKEN AWS_REGION
store=s3://backups/of/bank
sums="SELECT count(*), sum(hashtext(t)) FROM account"

refused() { # TEXT ARGUMENT...
  if "$quorate" "${@:2}" 2>"$dir/error"; then fail "it succeeded: ${*:2}"; fi
  grep -F -- "$1" "$dir/error" || fail "$(cat "$dir/error")"
}
s3() { # METHOD PATH
  curl --silent --fail --noproxy '*' --output /dev/null --aws-sigv4 aws:amz:us-east-1:s3 --request "$1" \
    --header 'x-amz-content-sha256: UNSIGNED-PAYLOAD' --user "$AWS_ACCESS_KEY_ID:$AWS_SECRET_ACCESS_KEY" "$AWS_ENDPOINT_URL/$2"
}
start_service() {
  "$weed" server -dir "$dir/objects" -ip 127.0.0.1 -ip.bind 127.0.0.1 -master.telemetry=false -master.volumeSizeLimitMB 100 \
    -master.port $((port + 20)) -volume.port $((port + 21)) -volume.max 30 -filer.port $((port + 22)) -filer.localSocket "$dir/filer" \
    -s3 -s3.port $((port + 23)) -s3.port.iceberg 0 -s3.localSocket "$dir/s3" -s3.config "$dir/s3.json" \
    -s3.port.https $((port + 24)) -s3.cert.file "$dir/tls.crt" -s3.key.file "$dir/tls.key" >>"$dir/weed.log" 2>&1 &
  pids[9]=$!
  await s3 GET ''
}
assert_restored() { # DATABASE FLAG...
  "$quorate" restore "$store" "$dir/n1" --key-file "$dir/key" --database postgres --as "$@"
  [ "$(psql -qAtc "$sums" "$(url 1)?dbname=$1")" = "$(sql 1 "$sums")" ] || fail "database $1 has other rows"
}

mkdir "$dir/objects"
echo "a long passphrase" >"$dir/key"
cat >"$dir/s3.json" <<END
{"identities": [
  {"name": "tester", "credentials": [{"accessKey": "tester", "secretKey": "$AWS_SECRET_ACCESS_KEY"}], "actions": ["Admin"]},
  {"name": "reader", "credentials": [{"accessKey": "reader", "secretKey": "$AWS_SECRET_ACCESS_KEY"}], "actions": ["Read", "List"]}]}
END
openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=s3 -addext subjectAltName=IP:127.0.0.1 -addext basicConstraints=critical,CA:FALSE \
  -keyout "$dir/tls.key" -out "$dir/tls.crt" 2>/dev/null
start_service
await s3 PUT backups
start 1
sql 1 "CREATE TABLE account (id int PRIMARY KEY, t text)"
sql 1 "INSERT INTO account SELECT g, md5(g::text) FROM generate_series(1, $rows) g"

step "full, incremental, verify, restore"
"$quorate" backup "$dir/n1" "$store" --key-file "$dir/key"
sql 1 "UPDATE account SET t = 'changed' WHERE id % 100 = 0; DELETE FROM account WHERE id % 77 = 0"
"$quorate" backup "$(url 1)" "$store" --key-file "$dir/key" 2>&1 | grep ^Incremental
"$quorate" backup verify "$store" --key-file "$dir/key"
assert_restored plain
assert_restored secure --endpoint "https://127.0.0.1:$((port + 24))" --ca-file "$dir/tls.crt"

step "refusals"
refused "certificate" backup list "$store" --endpoint "https://127.0.0.1:$((port + 24))"
refused "no key was given" backup "$dir/n1" "$store"
refused "there is no backup" restore s3://backups/elsewhere "$dir/n1"
AWS_SECRET_ACCESS_KEY=wrong refused SignatureDoesNotMatch backup list "$store"
AWS_ACCESS_KEY_ID=reader refused AccessDenied backup "$dir/n1" "$store" --key-file "$dir/key" --full

step "a continuous backup outlasts an outage of the service, and a restart"
"$quorate" backup "$dir/n1" "$store" --key-file "$dir/key" --every 1s
crash 9
sql 1 "UPDATE account SET t = 'in the outage' WHERE id < 50"
await holds 1 "SELECT error IS NOT NULL FROM quorate.jobs WHERE job_id IS NOT NULL"
sql 1 "SELECT error FROM quorate.jobs WHERE job_id IS NOT NULL"
crash 1
start 1
id=$(sql 1 "DELETE FROM account WHERE id = 50; COMMIT; SELECT quorate.last_commit_id()" 2>/dev/null)
start_service
await holds 1 "SELECT restorable_id >= $id FROM quorate.backups"
assert_restored later
"$quorate" backup "$dir/n1" "$store" --key-file "$dir/key" --stop

step "expiry"
"$quorate" backup "$dir/n1" "$store" --key-file "$dir/key" --full
sleep 2
"$quorate" backup expire "$store" --keep 1s
[ "$("$quorate" backup list "$store" --format jsonl | wc -l)" = 1 ] || fail "old backups are left"
"$quorate" backup verify "$store" --key-file "$dir/key"
assert_restored last
if grep -F -e "$AWS_SECRET_ACCESS_KEY" -f "$dir/key" "$dir/n1.log"; then fail "a secret is in the log"; fi
step passed
