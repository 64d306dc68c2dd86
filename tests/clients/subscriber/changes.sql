-- Changes all tables of types.sql. It can be run several times, each with another number: psql -v n=1
INSERT INTO plain VALUES
  (:n * 10, true, -32768, 9223372036854775807, '1e-30', 12345678.90, 1.17549435e-38, 0.1::float8 + 0.2, E'tab\t''quote'' \\ Grüße 🙂\n', '',
   'ab', '\x00ff5c', '0044-03-15 BC', '24:00', '01:02:03.000004+05:45', 'infinity', '2031-02-03 04:05:06.789+01', '-1 year 2 days -03:04:05.6',
   'a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11', '{"b": 1,  "a": [1.0, null], "a": 2}', '{"b": 1.50, "a": ["\u00e9", null]}'),
  (:n * 10 + 1, false, 0, 0, 'NaN', -0.01, 'Infinity', '-0', 'NULL', '\N', '', '', '-infinity', '00:00', '23:59:59-12', '1999-12-31 23:59:59.999999',
   '-infinity', '0', '00000000-0000-0000-0000-000000000000', 'null', '""');
INSERT INTO special VALUES
  (:n * 10, '192.0.2.1/24', '2001:db8::/32', '08:00:2b:01:02:03', '08:00:2b:01:02:03:04:05', '-$1,234.56', '<a b="c">d &amp; e</a>', B'1010', B'1',
   'fat:2A,4 cat:3', 'fat & !(rat | cat:*) <-> mat', 'a name', 4294967295, '(1,2)', 'x', '$.a[*] ? (@ > 1)', '16/B374D848', '18446744073709551615',
   'int8', 'pg_class', 'now', 'abs(int4)', '+(int4,int4)', 'pg_catalog', 'simple', 'simple');
INSERT INTO ranges VALUES
  (:n * 10, '[1,5)', '(,9]', '(1.50,2]', 'empty', '[2031-01-01 10:00,infinity)', '[2031-01-01 10:00+02,)', '{[1,2),[5,9)}', '{}', '{(1.5,2.5]}',
   '{[2031-01-01,2031-02-01)}', '{[2031-01-01,)}', '{(,2031-01-01 00:00+00]}');
INSERT INTO made VALUES
  (:n * 10, 'glad', '(1,"a, ""b""",sad)', 7, 'MiXed', 'a=>1, "b c"=>NULL', 'top.science', 'top.*{1,2}.a|b', 'science & !art*', '[0:1][2:3]={{1,2},{NULL,4}}',
   '{"",NULL,"NULL","a\"b"}', '{ok,sad}', '{"(1,x,ok)",NULL,"(,,)"}', '{1,2}', '{"2031-01-01 00:00+00"}');
INSERT INTO plain (id) VALUES (:n * 10 + 2), (:n * 10 + 3);
INSERT INTO special (id) VALUES (:n * 10 + 1);
INSERT INTO ranges (id) VALUES (:n * 10 + 1);
INSERT INTO made (id) VALUES (:n * 10 + 1);
UPDATE plain SET small = small / 2, flag = NOT flag;
UPDATE plain SET id = id + 1 WHERE id = :n * 10 + 3;
DELETE FROM plain WHERE id = :n * 10 + 2;
UPDATE special SET letter = 'y';
UPDATE ranges SET i4 = i4 * '[2,4)';
UPDATE made SET amount = amount + 1, caseless = upper(caseless);

-- PostgreSQL stores these values out of line, and leaves them out of an update that keeps them.
INSERT INTO large SELECT :n, 0, string_agg(md5(i::text), ''), decode(string_agg(md5((-i)::text), ''), 'hex') FROM generate_series(1, 5000) i;
UPDATE large SET n = n + 1;

INSERT INTO keyless VALUES (:n, 'same'), (:n, 'same'), (:n, NULL), (:n + 1, NULL);
UPDATE keyless SET n = n + 1 WHERE note IS NULL;
DELETE FROM keyless WHERE ctid = (SELECT ctid FROM keyless WHERE note = 'same' LIMIT 1);

-- Rows exchange their unique values, and pass them on in a chain.
INSERT INTO seat SELECT :n * 10 + i, :n * 10 + i, 'guest ' || :n * 10 + i FROM generate_series(1, 4) i;
BEGIN;
UPDATE seat SET place = -1 WHERE id = :n * 10 + 1;
UPDATE seat SET place = :n * 10 + 1 WHERE id = :n * 10 + 2;
UPDATE seat SET place = :n * 10 + 2 WHERE id = :n * 10 + 1;
COMMIT;
BEGIN;
UPDATE seat SET guest = 'left ' || id WHERE id = :n * 10 + 4;
UPDATE seat SET guest = 'GUEST ' || id + 1 WHERE id = :n * 10 + 3;
COMMIT;
BEGIN;
DELETE FROM seat WHERE id = :n * 10 + 4;
UPDATE seat SET place = :n * 10 + 4 WHERE id = :n * 10 + 3;
INSERT INTO seat VALUES (:n * 10, :n * 10 + 3, NULL);
COMMIT;
INSERT INTO coded VALUES ('a' || :n, 1), ('b' || :n, 2), ('c' || :n, 3);
UPDATE coded SET code = 'd' || :n WHERE code = 'c' || :n;
BEGIN;
UPDATE coded SET code = '' WHERE code = 'a' || :n;
UPDATE coded SET code = 'a' || :n WHERE code = 'b' || :n;
UPDATE coded SET code = 'b' || :n WHERE code = '';
COMMIT;

BEGIN;
INSERT INTO parent VALUES (-1, 0);
TRUNCATE parent, child;
INSERT INTO parent SELECT i, :n FROM generate_series(1, 5) i;
INSERT INTO child SELECT i, i % 5 + 1 FROM generate_series(1, 20) i;
COMMIT;
DELETE FROM parent WHERE id = 2;

INSERT INTO event SELECT :n * 100 + i, '2029-12-25'::date + i, 'note ' || i FROM generate_series(1, 14) i;
UPDATE event SET day = day + 3, note = 'moved' WHERE id % 2 = 0;
DELETE FROM event WHERE id % 5 = 0;
