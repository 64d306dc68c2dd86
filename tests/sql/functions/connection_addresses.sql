-- The address of a connection goes into the `inet` of an audit table: as a default, as a value, and from a query.
CREATE TABLE audit (id int, peer inet DEFAULT inet_client_addr());
INSERT INTO audit VALUES (1);
INSERT INTO audit VALUES (2, inet_client_addr()), (3, NULL);
INSERT INTO audit SELECT 4, inet_server_addr();
INSERT INTO audit SELECT 5, client_addr FROM pg_stat_activity WHERE pid = pg_backend_pid();
UPDATE audit SET peer = inet_client_addr() WHERE id = 3
----
CREATE TABLE
INSERT 0 1
INSERT 0 2
INSERT 0 1
INSERT 0 1
UPDATE 1

SELECT count(*) FROM audit WHERE peer = inet_client_addr()
----
count
5
SELECT 1

-- The operators and functions of networks take it.
SELECT client_addr << '127.0.0.0/8' AS inside, '10.0.0.0/8'::cidr >>= inet_client_addr() AS private, family(inet_server_addr()),
  coalesce(inet_client_addr(), '0.0.0.0'::inet) AS peer
FROM pg_stat_activity WHERE pid = pg_backend_pid()
----
inside | private | family | peer
t | f | 4 | 127.0.0.1
SELECT 1

-- Other texts still need a cast.
SELECT peer = id::text FROM audit
----
ERROR 42883: operator does not exist: inet = text
POSITION: 8
HINT: No operator matches the given name and argument types. You might need to add explicit type casts.
