#!/usr/bin/env bash
# DuckDB with an attached database: it reads tables in slices of `ctid`, and names the rows that it changes by that.
# The second package holds DuckDB's extension, whose signature DuckDB checks.
# shellcheck source=tests/clients/lib.sh
. "$(dirname "$0")/../lib.sh"

python_client 'duckdb==1.5.5' 'duckdb-extension-postgres-scanner==1.5.5' pytz
scenario() {
  psql -Xq -v ON_ERROR_STOP=1 <<'END'
CREATE TYPE mood AS ENUM ('low', 'high');
CREATE TABLE sale (id bigint PRIMARY KEY, at timestamptz, price numeric(8, 2), tags text[], how mood, doc jsonb);
INSERT INTO sale SELECT n * 40, '2031-01-01'::timestamptz + n * interval '1 hour', n / 8.0, ARRAY['t' || n % 3], 'high', to_jsonb(n)
FROM generate_series(-100, 5000) n;
INSERT INTO sale (id) VALUES (9000000000000000000);
CREATE TABLE word (spelling text, language text, uses int, PRIMARY KEY (language, spelling));
INSERT INTO word SELECT md5(n::text), 'l' || n % 4, n FROM generate_series(1, 3000) n;
CREATE TABLE visit AS SELECT n, md5(n::text) AS page FROM generate_series(1, 3000) n;
CREATE VIEW dear AS SELECT id, price FROM sale WHERE price > 600;
ANALYZE;
END
  python "$here/app.py"
  psql -XA -c 'SELECT count(*), sum(price) FROM sale' -c 'TABLE summary ORDER BY 1'
}
compare scenario
