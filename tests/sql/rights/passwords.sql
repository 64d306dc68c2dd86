-- What is kept of a password is PostgreSQL's verifier; without a password it is NULL.
CREATE ROLE ann LOGIN PASSWORD 'secret'
----
CREATE ROLE

-- differs: Quorate has the role root as well.
SELECT usename, passwd LIKE 'SCRAM-SHA-256$4096:%$%:%' AS verifier FROM pg_shadow ORDER BY 1
----
usename | verifier
ann | t
postgres | NULL
root | NULL
SELECT 3
---- PostgreSQL
usename | verifier  [19, 16]
ann | t
postgres | \N
SELECT 2

SELECT rolpassword = passwd AS same FROM pg_authid JOIN pg_shadow ON usename = rolname WHERE rolname = 'ann'
----
same
t
SELECT 1

-- One that is ready-made is kept as it is.
ALTER ROLE ann PASSWORD 'SCRAM-SHA-256$4096:Few6st7/YXJ2D6Tb1umfFg==$H2ixSrugLC5O98BChDK8eynIydLlrVQyiy+5zio97rw=:ZYMMvExwVuNx7gwMaIfy/w7hsPQDOpDdbmQDuWzYvZs='
----
ALTER ROLE

SELECT rolpassword FROM pg_authid WHERE rolname = 'ann'
----
rolpassword
SCRAM-SHA-256$4096:Few6st7/YXJ2D6Tb1umfFg==$H2ixSrugLC5O98BChDK8eynIydLlrVQyiy+5zio97rw=:ZYMMvExwVuNx7gwMaIfy/w7hsPQDOpDdbmQDuWzYvZs=
SELECT 1

-- differs: Quorate does not have this, and refuses it with 0A000.
ALTER ROLE ann PASSWORD 'md5a3556571e93b0d20722ba62be61e8c2d'
----
ERROR 0A000: passwords that were hashed with MD5 are not supported
HINT: Give the password itself, or a verifier that begins with SCRAM-SHA-256$.
---- PostgreSQL
ALTER ROLE

-- differs: Quorate does not have this, and refuses it with 0A000.
SET password_encryption = 'md5'
----
ERROR 0A000: value "md5" of parameter "password_encryption" is not supported
HINT: Supported: scram-sha-256.
---- PostgreSQL
SET

ALTER ROLE ann PASSWORD ''
----
NOTICE: empty string is not a valid password, clearing password
ALTER ROLE

SELECT rolpassword FROM pg_authid WHERE rolname = 'ann'
----
rolpassword
NULL
SELECT 1

DROP ROLE ann
----
DROP ROLE
