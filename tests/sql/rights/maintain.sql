-- The privilege MAINTAIN. The answers are those of PostgreSQL 18, except that GRANT ALL and a new owner's list leave it out.
-- Quorate only from here on: PostgreSQL 15 lacks it
CREATE ROLE keeper; CREATE ROLE janitor IN ROLE pg_maintain; CREATE ROLE clerk;
CREATE TABLE stock (id int PRIMARY KEY, amount int); INSERT INTO stock VALUES (1, 1); CREATE INDEX by_amount ON stock (amount);
CREATE MATERIALIZED VIEW total AS SELECT sum(amount), current_user AS reader FROM stock;
GRANT MAINTAIN ON stock, total TO keeper; GRANT ALL ON stock, total TO clerk
----
CREATE ROLE
CREATE ROLE
CREATE ROLE
CREATE TABLE
INSERT 0 1
CREATE INDEX
SELECT 1
GRANT
GRANT

SELECT relacl FROM pg_class WHERE relname = 'stock'
----
relacl
{postgres=arwdDxt/postgres,keeper=m/postgres,clerk=arwdDxt/postgres}
SELECT 1

SELECT name, has_table_privilege(name, 'stock', 'MAINTAIN'), has_table_privilege(name, 'stock', 'SELECT')
    FROM unnest('{clerk,janitor,keeper}'::text[]) name ORDER BY 1
----
name | has_table_privilege | has_table_privilege
clerk | f | t
janitor | t | f
keeper | t | f
SELECT 3

SET ROLE keeper; ANALYZE stock; REINDEX TABLE stock; REINDEX INDEX by_amount; REFRESH MATERIALIZED VIEW total; LOCK stock
----
SET
ANALYZE
REINDEX
REINDEX
REFRESH MATERIALIZED VIEW
LOCK TABLE

SELECT * FROM stock
----
ERROR 42501: permission denied for table stock

TRUNCATE stock
----
ERROR 42501: permission denied for table stock

DROP INDEX by_amount
----
ERROR 42501: must be owner of index by_amount

GRANT MAINTAIN ON stock TO clerk
----
WARNING: no privileges were granted for "stock"
GRANT

SET ROLE janitor; ANALYZE stock; REINDEX TABLE stock; REFRESH MATERIALIZED VIEW total; LOCK stock
----
SET
ANALYZE
REINDEX
REFRESH MATERIALIZED VIEW
LOCK TABLE

SELECT * FROM total
----
ERROR 42501: permission denied for materialized view total

-- The query ran as the view's owner.
SET ROLE clerk; SELECT * FROM total
----
SET
sum | reader
1 | postgres
SELECT 1

REINDEX TABLE stock
----
ERROR 42501: must be owner of table stock

REFRESH MATERIALIZED VIEW total
----
ERROR 42501: must be owner of materialized view total

ANALYZE stock
----
WARNING: skipping "stock" --- only table or database owner can analyze it
ANALYZE

RESET ROLE; REVOKE ALL ON stock FROM keeper; REVOKE MAINTAIN ON total FROM keeper; SET ROLE keeper
----
RESET
REVOKE
REVOKE
SET

REINDEX INDEX by_amount
----
ERROR 42501: must be owner of index by_amount

REFRESH MATERIALIZED VIEW total
----
ERROR 42501: must be owner of materialized view total

LOCK stock
----
ERROR 42501: permission denied for table stock

RESET ROLE; ALTER DEFAULT PRIVILEGES GRANT MAINTAIN ON TABLES TO keeper WITH GRANT OPTION; CREATE TABLE later ();
SELECT privilege_type, is_grantable FROM pg_class, aclexplode(relacl) WHERE relname = 'later' AND grantee = 'keeper'::regrole
----
RESET
ALTER DEFAULT PRIVILEGES
CREATE TABLE
privilege_type | is_grantable
MAINTAIN | t
SELECT 1

GRANT MAINTAIN (id) ON stock TO keeper
----
ERROR 0LP01: invalid privilege type MAINTAIN for column

GRANT MAINTAIN ON SCHEMA public TO keeper
----
ERROR 0LP01: invalid privilege type MAINTAIN for schema
