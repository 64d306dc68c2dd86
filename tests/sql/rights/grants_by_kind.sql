-- ALL FUNCTIONS, ALL PROCEDURES and ALL ROUTINES each mean their own kind.
create role clerk;
create function f() returns int language sql as 'select 1';
create procedure p() language sql as 'select 1';
create view may as select has_function_privilege('clerk', 'f()', 'execute') as f, has_function_privilege('clerk', 'p()', 'execute') as p
----
CREATE ROLE
CREATE FUNCTION
CREATE PROCEDURE
CREATE VIEW

revoke all on all procedures in schema public from public; table may
----
REVOKE
f | p
t | f
SELECT 1

revoke all on all routines in schema public from public; table may
----
REVOKE
f | p
f | f
SELECT 1

grant execute on all functions in schema public to clerk; table may
----
GRANT
f | p
t | f
SELECT 1

grant execute on all routines in schema public to clerk; table may
----
GRANT
f | p
t | t
SELECT 1

-- SELECT allows only ACCESS SHARE; INSERT also allows ROW EXCLUSIVE.
create table book (title text); grant select on book to clerk; create table note (line text); grant insert on note to clerk; set role clerk
----
CREATE TABLE
GRANT
CREATE TABLE
GRANT
SET

begin; lock book in access share mode; lock note in row exclusive mode; rollback
----
BEGIN
LOCK TABLE
LOCK TABLE
ROLLBACK

begin; lock book in row share mode
----
BEGIN
ERROR 42501: permission denied for table book

rollback; begin; lock book in row exclusive mode
----
ROLLBACK
BEGIN
ERROR 42501: permission denied for table book

rollback; begin; lock note in share mode
----
ROLLBACK
BEGIN
ERROR 42501: permission denied for table note

rollback
----
ROLLBACK
