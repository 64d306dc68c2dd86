#!/usr/bin/env bash
# Roundup with its index in PostgreSQL's text search: issues are created, changed and found by their text. It sends no mail.
# shellcheck source=tests/clients/lib.sh
. "$(dirname "$0")/../lib.sh"

python_client 'roundup==2.6.*' 'psycopg2-binary==2.9.*'

scenario() {
  local tracker=$work/tracker.${SERVER:?}
  local options=rdbms_host=$PGHOST,rdbms_port=$PGPORT,rdbms_user=$PGUSER,rdbms_name=tracker,indexer=native-fts
  options+=,tracker_web=http://127.0.0.1/,mail_domain=example.invalid,mail_host=127.0.0.1,mail_debug=$work/mail
  roundup-admin -i "$tracker" install classic postgresql "$options" >>"$work/roundup.log"
  roundup-admin -i "$tracker" initialise secret >>"$work/roundup.log"
  python "$here/app.py" "$tracker"
  roundup-admin -i "$tracker" reindex >>"$work/roundup.log"
  python "$here/app.py" "$tracker"
}
compare scenario
