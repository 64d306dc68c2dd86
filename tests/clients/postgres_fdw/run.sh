#!/usr/bin/env bash
# postgres_fdw: a PostgreSQL imports a schema, reads it with joins and aggregates sent on, and changes rows directly and by `ctid`.
# shellcheck source=tests/clients/lib.sh
. "$(dirname "$0")/../lib.sh"

scenario() {
  psql -Xq -v ON_ERROR_STOP=1 <<'END'
CREATE TABLE customer (id int PRIMARY KEY, name text NOT NULL, open daterange, paid money DEFAULT 0);
CREATE TABLE sale (id bigint PRIMARY KEY, customer int REFERENCES customer, price numeric(8, 2));
INSERT INTO customer SELECT n, 'c' || n, daterange('2031-01-01', '2031-01-01'::date + n) FROM generate_series(1, 20) n;
INSERT INTO sale SELECT n * 100, n % 20 + 1, n / 4.0 FROM generate_series(1, 1000) n;
END
  local remote=(-v "port=$PGPORT" -v "database=$PGDATABASE")
  on postgres postgres psql -Xq -c "CREATE DATABASE near$PGPORT"
  on postgres "near$PGPORT" psql -XA -v ON_ERROR_STOP=1 "${remote[@]}" <<'END'
CREATE EXTENSION postgres_fdw;
CREATE SERVER far FOREIGN DATA WRAPPER postgres_fdw OPTIONS (host '127.0.0.1', port :'port', dbname :'database', batch_size '50');
CREATE USER MAPPING FOR root SERVER far OPTIONS (user 'root');
IMPORT FOREIGN SCHEMA public FROM SERVER far INTO public;
\d customer
ANALYZE sale;
SELECT name, sum(price) FROM customer JOIN sale ON customer = customer.id WHERE open @> '2031-01-18'::date GROUP BY 1 ORDER BY 1;
INSERT INTO sale SELECT n, 1, 1 FROM generate_series(200001, 200120) n;
INSERT INTO sale VALUES (100, 1, 1) ON CONFLICT DO NOTHING;
UPDATE sale SET price = 0 WHERE id = 300 RETURNING *;
-- A local table cannot be sent on, so the rows are fetched and then changed one by one.
CREATE TABLE gone AS SELECT n * 700 AS id FROM generate_series(1, 100) n;
UPDATE sale SET price = -price FROM gone WHERE sale.id = gone.id + 100;
BEGIN;
DELETE FROM sale USING gone WHERE sale.id = gone.id;
SAVEPOINT kept;
TRUNCATE sale;
ROLLBACK TO kept;
COMMIT;
ALTER SERVER far OPTIONS (ADD use_remote_estimate 'true');
SELECT count(*), sum(price) FROM sale JOIN customer ON customer = customer.id;
END
}
compare scenario
