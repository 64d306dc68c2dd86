#!/usr/bin/env bash
# The schemas in Debian's packages of MediaWiki, Zabbix and Icinga: they load, their functions and triggers work, and they dump alike.
# The packages are unpacked, not installed.
# shellcheck source=tests/clients/lib.sh
. "$(dirname "$0")/../lib.sh"

share=$cache/usr/share
if [ ! -d "$share" ]; then
  cd "$cache"
  apt-get download -qq mediawiki zabbix-server-pgsql icinga2-ido-pgsql
  for package in *.deb; do dpkg-deb --fsys-tarfile "$package" | tar x --wildcards '*.sql*'; done
fi
cd "$work"

run() { psql -XqA -v ON_ERROR_STOP=1 "$@"; }
# Comments name versions, and each dump has a key of its own.
dump() { pg_dump --schema-only | grep -vE '^(--|\\(un)?restrict |$)'; }

mediawiki() {
  # Its installer ends the transaction that the second file begins.
  run -f "$share/mediawiki/maintenance/postgres/tables-generated.sql" -f "$share/mediawiki/maintenance/postgres/tables.sql" -c COMMIT
  run <<'END'
SET default_text_search_config = english;
INSERT INTO page (page_namespace, page_title, page_random, page_touched, page_latest, page_len) VALUES (0, 'Rivers/Danube', 0.5, now(), 1, 0);
INSERT INTO text (old_text, old_flags) VALUES ('The Danube flows through ten countries.', 'utf-8');
UPDATE page SET page_title = 'Rivers/Rhine';
SELECT page_title, titlevector FROM page WHERE titlevector @@ to_tsquery('rhine');
SELECT old_id FROM text WHERE textvector @@ to_tsquery('country & flowing');
END
  dump
}

zabbix() {
  zcat "$share"/zabbix-server-pgsql/{schema,images,data}.sql.gz | run
  run <<'END'
UPDATE hosts SET name = 'Renamed' WHERE hostid = 10084;
SELECT name_upper FROM hosts WHERE hostid = 10084;
SELECT count(*), count(*) FILTER (WHERE name_upper = upper(name)) FROM items;
END
  dump
}

icinga() {
  run -c 'SET client_min_messages = warning' -f "$share/icinga2-ido-pgsql/schema/pgsql.sql"
  run <<'END'
SELECT updatedbversion('9.9');
SELECT name, version, from_unixtime(86400), unix_timestamp('2020-01-01') FROM icinga_dbversion;
END
  dump
}

compare mediawiki
compare zabbix
compare icinga
