-- ALL FUNCTIONS, ALL PROCEDURES and ALL ROUTINES each mean their own kind.
create role clerk;
create function f() returns int language sql as 'select 1';
create procedure p() language sql as 'select 1';
create view may as select has_function_privilege('clerk', 'f()', 'execute') as f, has_function_privilege('clerk', 'p()', 'execute') as p
----

revoke all on all procedures in schema public from public; table may
----

revoke all on all routines in schema public from public; table may
----

grant execute on all functions in schema public to clerk; table may
----

grant execute on all routines in schema public to clerk; table may
----

-- SELECT allows only ACCESS SHARE; INSERT also allows ROW EXCLUSIVE.
create table book (title text); grant select on book to clerk; create table note (line text); grant insert on note to clerk; set role clerk
----

begin; lock book in access share mode; lock note in row exclusive mode; rollback
----

begin; lock book in row share mode
----

rollback; begin; lock book in row exclusive mode
----

rollback; begin; lock note in share mode
----

rollback
----
