# shellcheck shell=bash disable=SC2154
# A part of run.sh: sources of PostgreSQL 18 that must arrive with the same rights and answers, or be reported beforehand.

source_with() { # DATABASE OPTIONS SQL
  old=postgres://root@127.0.0.1:$newer_port/$1 new=postgres://root@127.0.0.1:$quorate_port/$1
  sql "${old%/*}/postgres" -c "CREATE DATABASE $1 TEMPLATE template0 $2"
  sql "$old" -c "$3"
}
says() { # CODE PATTERN FLAG...
  local status=0
  PATH=$newer:$PATH "$quorate" migrate "$old" "$new" "${@:3}" >"$work/said" 2>&1 || status=$?
  if [ "$status" != "$1" ] || ! grep -qE "$2" "$work/said"; then echo "expected $1 and: $2" >&2 && cat "$work/said" >&2 && exit 1; fi
}
answer() { psql -XqAt -v VERBOSITY=sqlstate "$1" <<<"$2" 2>&1 | sed 's/^psql:[^ ]* //'; }
agree() { diff <(answer "$old" "$1") <(answer "$new" "$1"); }

# Routines that need a search path, text ranges in a language and a table without a key, there and back again.
source_with paths "LOCALE_PROVIDER icu ICU_LOCALE 'en-US'" "CREATE SCHEMA app; SET search_path = app;
  CREATE FUNCTION has_at(t text) RETURNS bool IMMUTABLE LANGUAGE sql AS \$\$ SELECT t LIKE '%@%' \$\$;
  CREATE FUNCTION is_mail(t text) RETURNS bool IMMUTABLE LANGUAGE sql AS 'SELECT has_at(t)';
  CREATE TABLE person (mail text PRIMARY KEY CHECK (is_mail(mail))) PARTITION BY RANGE (mail);
  CREATE TABLE a_l PARTITION OF person FOR VALUES FROM (MINVALUE) TO ('m'); CREATE TABLE m_z PARTITION OF person DEFAULT;
  CREATE TABLE diary (n int, body json, more json[], page xml); ALTER TABLE diary REPLICA IDENTITY FULL;
  INSERT INTO person VALUES ('Zoe@b'); INSERT INTO diary VALUES (1, '{}', '{1}', '<a/>'), (1, '{ }', '{1}', '<a/>')"
says 0 'ALTER FUNCTION app.is_mail'
sql "$old" -c 'SET search_path = app' -c "INSERT INTO person VALUES ('Yan@b')"
says 4 'could not follow' --finish --way-back
for url in "$old" "$new"; do sql "$url" -c 'ALTER FUNCTION app.is_mail(text) SET search_path = app, public'; done
says 0 'all are equal' --finish --way-back --accept-ddl
sql "$old" -c "CREATE SUBSCRIPTION quorate_back CONNECTION '$new' PUBLICATION quorate_back
               WITH (copy_data = false, create_slot = false, slot_name = 'quorate_back_paths')"
sql "$new" -c "INSERT INTO app.person VALUES ('Xi@b'); DELETE FROM app.person WHERE mail = 'Zoe@b';
  UPDATE app.diary SET n = 2 WHERE body::text = '{ }'"
await 'the way back' holds "$old" 'SELECT max(n) = 2 FROM app.diary'
agree 'SELECT * FROM app.m_z ORDER BY 1; SELECT * FROM app.diary ORDER BY 1'
sql "$old" -c 'SET client_min_messages = warning' -c 'DROP SUBSCRIPTION quorate_back' -c 'DROP SCHEMA quorate_back CASCADE'
echo 'migrate: search paths, text ranges and json move in both directions'

# A difference that appears after the report is named before writers may start. ICU maps this letter to two.
source_with letters "LOCALE_PROVIDER icu ICU_LOCALE 'lt'" "CREATE TABLE word (spelled text PRIMARY KEY,
  low text GENERATED ALWAYS AS (lower(spelled)) STORED); INSERT INTO word VALUES ('plain')"
says 0 '0 losses'
sql "$old" -c "INSERT INTO word VALUES (U&'\00CC')"
says 4 'public.word.low' --finish
if grep 'Writers may start' "$work/said"; then exit 1; fi
says 0 'as agreed: values of public.word.low' --finish --accept-losses
new=${new}_again
says 4 'public.word.spelled: ' --check
echo 'migrate: case mapping and generated columns are checked at both ends of a move'

# The additions of PostgreSQL 16 to 18, with rows from the copy and from the stream.
source_with additions '' "CREATE ROLE keeper; CREATE TABLE clip (id uuid PRIMARY KEY DEFAULT uuidv7(), minutes int, keep interval,
    hours int GENERATED ALWAYS AS (minutes / 60), tags text COLLATE pg_c_utf8 CHECK (tags IS JSON ARRAY));
  INSERT INTO clip (minutes, keep) VALUES (130, 'infinity'), (NULL, NULL); ALTER TABLE clip ADD NOT NULL minutes NOT VALID;
  GRANT ALL ON clip TO keeper"
says 0 '0 losses'
sql "$old" -c "INSERT INTO clip (minutes, tags) VALUES (200, '[]')" -c 'UPDATE clip SET minutes = 250 WHERE minutes = 130'
says 0 'all are equal' --finish
agree "SELECT * FROM clip ORDER BY id; SELECT has_table_privilege('keeper', 'clip', 'MAINTAIN'); INSERT INTO clip DEFAULT VALUES"
echo 'migrate: the additions of PostgreSQL 16 to 18 arrive'

# The roles of a managed service.
source_with managed '' "CREATE ROLE postgres CREATEROLE; CREATE ROLE finance; CREATE ROLE auditor; CREATE ROLE reader;
  GRANT finance TO auditor WITH INHERIT FALSE; GRANT finance TO reader WITH SET FALSE;
  CREATE ROLE helpdesk CREATEROLE; SET ROLE helpdesk; CREATE ROLE app; RESET ROLE;
  CREATE TABLE pay (tenant text PRIMARY KEY); INSERT INTO pay VALUES ('ash'), ('elm'); GRANT SELECT ON pay TO finance;
  ALTER TABLE pay ENABLE ROW LEVEL SECURITY, FORCE ROW LEVEL SECURITY, OWNER TO postgres;
  CREATE POLICY own ON pay TO postgres, finance USING (tenant = 'ash');
  CREATE VIEW pays AS TABLE pay; ALTER VIEW pays OWNER TO postgres; GRANT SELECT ON pays TO app;
  CREATE POLICY named ON pay AS RESTRICTIVE USING (current_user <> 'postgres')"
says 4 'blocker: these would show other rows' --accept-losses
sql "$old" -c 'DROP POLICY named ON pay'
says 0 'postgres becomes postgres_moved' --accept-losses
says 0 'all are equal' --finish
for role in app auditor reader helpdesk; do
  agree "SET SESSION AUTHORIZATION $role; TABLE pays; TABLE pay; GRANT finance TO $role; ALTER ROLE app CONNECTION LIMIT -1;
    ALTER ROLE reader CONNECTION LIMIT -1; SET ROLE app; SET ROLE finance; TABLE pay"
done
new=${new}_again
says 0 'postgres becomes postgres_moved:' --check --accept-losses
sql "${new%/*}/postgres" -c 'GRANT pg_read_all_data TO app'
says 4 'app becomes app_moved' --check
sql "${new%/*}/postgres" -c 'REVOKE pg_read_all_data FROM app' -c 'ALTER ROLE postgres RENAME TO former'
says 0 '0 losses' --check
echo 'migrate: no role of a managed service gains a right'
