-- One line for each table of the schema `public`: its name, the number of its rows, and a hash of their texts.
SET TimeZone = 'UTC';
SELECT format('SELECT %L, count(*), md5(string_agg(md5(t::text), '''' ORDER BY md5(t::text))) FROM %s t', relname, oid::regclass)
FROM pg_class WHERE relkind IN ('r', 'p') AND NOT relispartition AND relnamespace = 'public'::regnamespace ORDER BY relname \gexec
