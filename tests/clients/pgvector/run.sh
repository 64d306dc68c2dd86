#!/usr/bin/env bash
# The extension `vector` beside pgvector: the answers of its functions; the Python package with psycopg, SQLAlchemy and Django; dumps in both
# directions; subscriptions in both directions; and `quorate migrate`.
# shellcheck source=tests/clients/lib.sh
. "$(dirname "$0")/../lib.sh"
# shellcheck source=tests/clients/pgvector/server.sh
. "$here/../pgvector/server.sh"

python_client 'pgvector==0.4.*' 'psycopg[binary]==3.*' 'sqlalchemy==2.0.*' 'django==5.2.*'
compare python "$here/drivers.py"

url() { on "$1" "$2" printenv DATABASE_URL; }
sql() { on "$1" "$2" psql -XqAt -v ON_ERROR_STOP=1 "${@:3}"; }
answers() { sql "$1" "$2" -f "$here/queries.sql"; }
has_rows() { [ "$(sql "$1" copy -c 'SELECT array_agg(i ORDER BY id) FROM items i')" = "$(sql "$2" source -c 'SELECT array_agg(i ORDER BY id) FROM items i')" ]; }

for server in postgres quorate; do
  sql "$server" postgres -c 'CREATE DATABASE answers' -c 'CREATE DATABASE source' -c 'CREATE DATABASE restored' -c 'CREATE DATABASE copy'
  sql "$server" source -f "$here/schema.sql"
done
python "$here/answers.py" "$(url postgres answers)" "$(url quorate answers)"

answers postgres source >"$work/expected"
answers quorate source | diff -u "$work/expected" -
for way in 'postgres quorate' 'quorate postgres'; do
  read -r from to <<<"$way"
  on "$from" source "$pg/pg_dump" --no-owner | on "$to" restored "$pg/psql" -XqAt -v ON_ERROR_STOP=1 >/dev/null
  answers "$to" restored | diff -u "$work/expected" -
  echo "pgvector: a dump of $from gives the same answers on $to"
done

for way in 'postgres quorate' 'quorate postgres'; do
  read -r from to <<<"$way"
  sql "$from" source -c 'CREATE PUBLICATION items FOR TABLE items'
  sql "$to" copy -f "$here/schema.sql" -c 'TRUNCATE items'
  sql "$to" copy -c "CREATE SUBSCRIPTION items CONNECTION '$(url "$from" source)' PUBLICATION items" 2>/dev/null
  await 'the first copy' has_rows "$to" "$from"
  if [ "$to" = postgres ]; then sql postgres copy -c 'ALTER SUBSCRIPTION items SET (binary)'; fi
  sql "$from" source -c 'UPDATE items SET v = v OPERATOR(ext.+) v WHERE id % 2 = 0' -c 'DELETE FROM items WHERE id % 7 = 0'
  await 'the changes' has_rows "$to" "$from"
  sql "$to" copy -c 'DROP SUBSCRIPTION items' 2>/dev/null
  echo "pgvector: $to follows $from"
done

# Embeddings often have elements that become -0 as halves. Quorate stores 0, which the last comparison of a move must accept.
for server in postgres quorate; do sql "$server" postgres -c 'CREATE DATABASE moved'; done
sql postgres moved -f "$here/schema.sql" -c "INSERT INTO items (id, v, m) VALUES (0, '[-0,-1e-30,1]', ('m', '[-0,1]'))"
PATH=$pg:$PATH "$quorate" migrate "$(url postgres moved)" "$(url quorate moved)" >"$work/migrate.out" 2>&1
PATH=$pg:$PATH "$quorate" migrate "$(url postgres moved)" "$(url quorate moved)" --finish >>"$work/migrate.out" 2>&1
[ "$(sql quorate moved -c 'SELECT h FROM items WHERE id = 0')" = '[0,0,1]' ]
echo 'pgvector: a database has moved'
