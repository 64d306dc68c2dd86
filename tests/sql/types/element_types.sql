-- `information_schema.element_types` has the arrays of tables, composite types, domains and routines.
CREATE TYPE pair AS (a int, b text[]); CREATE DOMAIN list AS int[];
CREATE TABLE t (id int GENERATED ALWAYS AS IDENTITY, n serial, own list, pairs pair[]);
CREATE FUNCTION f(n int, a int[]) RETURNS text[] RETURN a::text[]
----
CREATE TYPE
CREATE DOMAIN
CREATE TABLE
CREATE FUNCTION

SELECT split_part(object_name, '_', 1) AS name, object_type, collection_type_identifier AS id, data_type, udt_name, dtd_identifier
FROM information_schema.element_types WHERE object_schema = 'public' ORDER BY 1, 3
----
name | object_type | id | data_type | udt_name | dtd_identifier
f | ROUTINE | 0 | text | text | a0
f | ROUTINE | 2 | integer | int4 | a2
list | DOMAIN | 1 | integer | int4 | a1
pair | USER-DEFINED TYPE | 2 | text | text | a2
t | TABLE | 4 | USER-DEFINED | pair | a4
SELECT 5

-- `usage_privileges` has a sequence of any kind only once its rights were changed.
CREATE SEQUENCE s; GRANT USAGE ON t_id_seq TO PUBLIC
----
CREATE SEQUENCE
GRANT

SELECT object_name, grantee FROM information_schema.usage_privileges WHERE object_type = 'SEQUENCE' ORDER BY is_grantable
----
object_name | grantee
t_id_seq | PUBLIC
t_id_seq | postgres
SELECT 2
