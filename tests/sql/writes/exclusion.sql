-- EXCLUDE constraints.

CREATE TABLE booking (id int PRIMARY KEY, room int, during int4range, EXCLUDE USING gist (room WITH =, during WITH &&))
----
ERROR 42704: data type integer has no default operator class for access method "gist"
POSITION: 91
HINT: It comes with CREATE EXTENSION btree_gist.

CREATE EXTENSION btree_gist
----
CREATE EXTENSION

CREATE TABLE booking (id int PRIMARY KEY, room int, during int4range, EXCLUDE USING gist (room WITH =, during WITH &&))
----
CREATE TABLE

-- NULL and empty ranges overlap nothing.
INSERT INTO booking VALUES (1, 1, '[10,20)'), (2, 1, '[20,30)'), (3, 2, '[10,20)'), (4, 1, 'empty'), (5, 1, 'empty'), (6, NULL, '[10,20)'), (7, 1, NULL), (8, NULL, '[10,20)')
----
INSERT 0 8

INSERT INTO booking VALUES (9, 1, '[19,20)')
----
ERROR 23P01: conflicting key value violates exclusion constraint "booking_room_during_excl"
DETAIL: Key (room, during)=(1, [19,20)) conflicts with existing key (room, during)=(1, [10,20)).

INSERT INTO booking VALUES (9, 2, '(,)')
----
ERROR 23P01: conflicting key value violates exclusion constraint "booking_room_during_excl"
DETAIL: Key (room, during)=(2, (,)) conflicts with existing key (room, during)=(2, [10,20)).

INSERT INTO booking VALUES (9, 3, '[1,5)'), (10, 3, '[100,)'), (11, 3, '[2000000,2000001)')
----
ERROR 23P01: conflicting key value violates exclusion constraint "booking_room_during_excl"
DETAIL: Key (room, during)=(3, [2000000,2000001)) conflicts with existing key (room, during)=(3, [100,)).

UPDATE booking SET during = '[10,21)' WHERE id = 1
----
ERROR 23P01: conflicting key value violates exclusion constraint "booking_room_during_excl"
DETAIL: Key (room, during)=(1, [10,21)) conflicts with existing key (room, during)=(1, [20,30)).

UPDATE booking SET during = '[10,19)' WHERE id = 1
----
UPDATE 1

UPDATE booking SET id = 101 WHERE id = 1
----
UPDATE 1

UPDATE booking SET room = 1 WHERE id = 3
----
ERROR 23P01: conflicting key value violates exclusion constraint "booking_room_during_excl"
DETAIL: Key (room, during)=(1, [10,20)) conflicts with existing key (room, during)=(1, [10,19)).

INSERT INTO booking VALUES (9, 1, '[19,20)')
----
INSERT 0 1

DELETE FROM booking WHERE id = 2; INSERT INTO booking VALUES (2, 1, '[25,40)')
----
DELETE 1
INSERT 0 1

-- ON CONFLICT DO NOTHING skips rows that clash with stored ones, and with earlier ones of the statement.
INSERT INTO booking VALUES (20, 1, '[26,27)'), (21, 4, '[1,9)'), (22, 4, '[8,12)'), (23, 4, '[10,14)'), (21, 5, '[1,2)'), (24, 5, '[1,2)') ON CONFLICT DO NOTHING RETURNING id
----
id
21
23
24
INSERT 0 3

INSERT INTO booking VALUES (21, 4, '[1,9)') ON CONFLICT ON CONSTRAINT booking_room_during_excl DO NOTHING
----
INSERT 0 0

INSERT INTO booking VALUES (21, 6, '[1,9)') ON CONFLICT ON CONSTRAINT booking_room_during_excl DO NOTHING
----
ERROR 23505: duplicate key value violates unique constraint "booking_pkey"
DETAIL: Key (id)=(21) already exists.

INSERT INTO booking VALUES (30, 4, '[1,9)') ON CONFLICT (id) DO NOTHING
----
ERROR 23P01: conflicting key value violates exclusion constraint "booking_room_during_excl"
DETAIL: Key (room, during)=(4, [1,9)) conflicts with existing key (room, during)=(4, [1,9)).

INSERT INTO booking VALUES (30, 4, '[1,9)') ON CONFLICT (room, during) DO NOTHING
----
ERROR 42P10: there is no unique or exclusion constraint matching the ON CONFLICT specification
POSITION: 58

INSERT INTO booking VALUES (30, 4, '[1,9)') ON CONFLICT ON CONSTRAINT booking_room_during_excl DO UPDATE SET room = 9
----
ERROR 42809: ON CONFLICT DO UPDATE not supported with exclusion constraints

INSERT INTO booking VALUES (21, 4, '[1,11)') ON CONFLICT (id) DO UPDATE SET during = excluded.during
----
ERROR 23P01: conflicting key value violates exclusion constraint "booking_room_during_excl"
DETAIL: Key (room, during)=(4, [1,11)) conflicts with existing key (room, during)=(4, [10,14)).

MERGE INTO booking b USING (VALUES (40)) v (id) ON b.id = v.id WHEN NOT MATCHED THEN INSERT VALUES (v.id, 4, '[13,15)')
----
ERROR 23P01: conflicting key value violates exclusion constraint "booking_room_during_excl"
DETAIL: Key (room, during)=(4, [13,15)) conflicts with existing key (room, during)=(4, [10,14)).

-- Loads, with ranges of several lengths.
INSERT INTO booking SELECT 1000 + g, 10 + g % 3, int4range(g * 10, g * 10 + 1 + g % 29) FROM generate_series(1, 300) g
----
INSERT 0 300

INSERT INTO booking SELECT 2000 + g, 11, int4range(5000 - g * 5, 5001 - g * 5) FROM generate_series(1, 500) g
----
ERROR 23P01: conflicting key value violates exclusion constraint "booking_room_during_excl"
DETAIL: Key (room, during)=(11, [2985,2986)) conflicts with existing key (room, during)=(11, [2980,2989)).

INSERT INTO booking SELECT 2000 + g, 11, int4range(g * 7, g * 7 + 9) FROM generate_series(1, 500) g ON CONFLICT DO NOTHING
----
INSERT 0 115

SELECT count(*) FROM booking a JOIN booking b ON a.id < b.id AND a.room = b.room AND a.during && b.during
----
count
0
SELECT 1

SELECT id FROM booking WHERE room = 4 AND during && '[5,11)' ORDER BY 1
----
id
21
23
SELECT 2

COPY booking FROM STDIN
<<
60	7	[1,3)
61	7	[2,4)
----
ERROR 23P01: conflicting key value violates exclusion constraint "booking_room_during_excl"
DETAIL: Key (room, during)=(7, [2,4)) conflicts with existing key (room, during)=(7, [1,3)).
CONTEXT: COPY booking, line 2

-- The catalog.
SELECT conname, contype, conkey, condeferrable, conindid::regclass, conexclop, pg_get_constraintdef(oid) FROM pg_constraint WHERE conrelid = 'booking'::regclass AND contype = 'x'
----
conname | contype | conkey | condeferrable | conindid | conexclop | pg_get_constraintdef
booking_room_during_excl | x | {2,3} | f | booking_room_during_excl | {96,3888} | EXCLUDE USING gist (room WITH =, during WITH &&)
SELECT 1

SELECT indisunique, indisexclusion, indimmediate, pg_get_indexdef(indexrelid) FROM pg_index WHERE indexrelid = 'booking_room_during_excl'::regclass
----
indisunique | indisexclusion | indimmediate | pg_get_indexdef
f | t | t | CREATE INDEX booking_room_during_excl ON public.booking USING gist (room, during)
SELECT 1

SELECT constraint_type FROM information_schema.table_constraints WHERE table_name = 'booking' ORDER BY 1
----
constraint_type
CHECK
PRIMARY KEY
SELECT 2

DROP INDEX booking_room_during_excl
----
ERROR 2BP01: cannot drop index booking_room_during_excl because constraint booking_room_during_excl on table booking requires it
HINT: You can drop constraint booking_room_during_excl on table booking instead.

DROP EXTENSION btree_gist
----
ERROR 2BP01: cannot drop extension btree_gist because other objects depend on it
DETAIL: constraint booking_room_during_excl on table booking depends on extension btree_gist
HINT: Use DROP ... CASCADE to drop the dependent objects too.

-- Later changes of the table.
ALTER TABLE booking RENAME room TO place;
ALTER TABLE booking RENAME CONSTRAINT booking_room_during_excl TO once;
ALTER TABLE booking ALTER place TYPE bigint
----
ALTER TABLE
ALTER TABLE
ALTER TABLE

INSERT INTO booking VALUES (50, 4, '[2,3)')
----
ERROR 23P01: conflicting key value violates exclusion constraint "once"
DETAIL: Key (place, during)=(4, [2,3)) conflicts with existing key (place, during)=(4, [1,9)).

ALTER TABLE booking ALTER place TYPE int USING least(place, 4) / 2
----
ERROR 23P01: could not create exclusion constraint "once"
DETAIL: Key (place, during)=(2, [10,20)) conflicts with key (place, during)=(2, [10,20)).

-- differs: Quorate asks the operator class for the operator, PostgreSQL the type.
ALTER TABLE booking ALTER during TYPE text
----
ERROR 42809: operator && does not belong to the operator class of its key
---- PostgreSQL
ERROR 42883

REINDEX TABLE booking
----
REINDEX

CREATE TABLE twin (LIKE booking INCLUDING ALL);
SELECT conname, pg_get_constraintdef(oid) FROM pg_constraint WHERE conrelid = 'twin'::regclass ORDER BY 1
----
CREATE TABLE
conname | pg_get_constraintdef
twin_pkey | PRIMARY KEY (id)
twin_place_during_excl | EXCLUDE USING gist (place WITH =, during WITH &&)
SELECT 2

ALTER TABLE twin DROP COLUMN during; SELECT conname FROM pg_constraint WHERE conrelid = 'twin'::regclass
----
ALTER TABLE
conname
twin_pkey
SELECT 1

-- Added to a table with rows; expressions, a predicate and deferral.
CREATE TABLE stay (room text, first date, last date, cancelled bool, note text);
INSERT INTO stay VALUES ('a', '2024-01-01', '2024-01-05', false), ('a', '2024-01-05', '2024-01-07', false), ('a', '2024-01-02', '2024-01-03', true)
----
CREATE TABLE
INSERT 0 3

ALTER TABLE stay ADD EXCLUDE USING gist (lower(room) WITH =, daterange(first, last) WITH &&)
----
ERROR 23P01: could not create exclusion constraint "stay_lower_daterange_excl"
DETAIL: Key (lower(room), daterange(first, last))=(a, [2024-01-01,2024-01-05)) conflicts with key (lower(room), daterange(first, last))=(a, [2024-01-02,2024-01-03)).

ALTER TABLE stay ADD EXCLUDE USING gist (room WITH =) NOT VALID
----
ERROR 0A000: NOT VALID for an exclusion constraint is not supported
POSITION: 36
HINT: Leave it out.

ALTER TABLE stay ADD EXCLUDE USING gist (lower(room) WITH =, daterange(first, last) range_ops WITH OPERATOR(pg_catalog.&&)) INCLUDE (note) WHERE (NOT cancelled) DEFERRABLE
----
ALTER TABLE

SELECT conname, conkey, pg_get_constraintdef(oid), pg_get_constraintdef(oid, true) FROM pg_constraint WHERE conrelid = 'stay'::regclass
----
conname | conkey | pg_get_constraintdef | pg_get_constraintdef
stay_lower_daterange_note_excl | {0,0} | EXCLUDE USING gist (lower(room) WITH =, daterange(first, last) WITH &&) INCLUDE (note) WHERE ((NOT cancelled)) DEFERRABLE | EXCLUDE USING gist (lower(room) WITH =, daterange(first, last) WITH &&) INCLUDE (note) WHERE (NOT cancelled) DEFERRABLE
SELECT 1

INSERT INTO stay VALUES ('A', '2024-01-06', NULL, false)
----
ERROR 23P01: conflicting key value violates exclusion constraint "stay_lower_daterange_note_excl"
DETAIL: Key (lower(room), daterange(first, last))=(a, [2024-01-06,)) conflicts with existing key (lower(room), daterange(first, last))=(a, [2024-01-05,2024-01-07)).

UPDATE stay SET cancelled = false
----
ERROR 23P01: conflicting key value violates exclusion constraint "stay_lower_daterange_note_excl"
DETAIL: Key (lower(room), daterange(first, last))=(a, [2024-01-02,2024-01-03)) conflicts with existing key (lower(room), daterange(first, last))=(a, [2024-01-01,2024-01-05)).

INSERT INTO stay VALUES ('c', '2024-01-01', NULL, false), ('C', '2024-02-01', NULL, false)
----
ERROR 23P01: conflicting key value violates exclusion constraint "stay_lower_daterange_note_excl"
DETAIL: Key (lower(room), daterange(first, last))=(c, [2024-02-01,)) conflicts with existing key (lower(room), daterange(first, last))=(c, [2024-01-01,)).

UPDATE stay SET first = first + 3, last = last + 3
----
UPDATE 3

INSERT INTO stay VALUES ('b', '2024-01-06', NULL, false) ON CONFLICT DO NOTHING
----
ERROR 55000: ON CONFLICT does not support deferrable unique constraints/exclusion constraints as arbiters

BEGIN;
SET CONSTRAINTS ALL DEFERRED;
INSERT INTO stay VALUES ('a', '2024-01-04', '2024-01-05', false, 'new');
DELETE FROM stay WHERE first = '2024-01-04' AND note IS NULL;
COMMIT
----
BEGIN
SET CONSTRAINTS
INSERT 0 1
DELETE 1
COMMIT

BEGIN;
SET CONSTRAINTS ALL DEFERRED;
UPDATE stay SET last = '2024-01-09' WHERE note = 'new';
UPDATE stay SET last = '2024-01-08' WHERE note = 'new';
COMMIT
----
BEGIN
SET CONSTRAINTS
UPDATE 1
UPDATE 1
COMMIT

BEGIN;
SET CONSTRAINTS stay_lower_daterange_note_excl DEFERRED;
UPDATE stay SET last = '2024-01-09' WHERE note = 'new';
SELECT 'so far'
----
BEGIN
SET CONSTRAINTS
UPDATE 1
?column?
so far
SELECT 1

COMMIT
----
ERROR 23P01: conflicting key value violates exclusion constraint "stay_lower_daterange_note_excl"
DETAIL: Key (lower(room), daterange(first, last))=(a, [2024-01-04,2024-01-09)) conflicts with existing key (lower(room), daterange(first, last))=(a, [2024-01-08,2024-01-10)).

-- A column that only an expression or the predicate uses does not take the constraint along.
ALTER TABLE stay DROP cancelled
----
ERROR 2BP01: cannot drop column cancelled of table stay because other objects depend on it
DETAIL: constraint stay_lower_daterange_note_excl on table stay depends on column cancelled of table stay
HINT: Use DROP ... CASCADE to drop the dependent objects too.

BEGIN; ALTER TABLE stay DROP last CASCADE; ROLLBACK
----
BEGIN
NOTICE: drop cascades to constraint stay_lower_daterange_note_excl on table stay
ALTER TABLE
ROLLBACK

BEGIN; ALTER TABLE stay DROP note; SELECT count(*) FROM pg_constraint WHERE conrelid = 'stay'::regclass; ROLLBACK
----
BEGIN
ALTER TABLE
count
0
SELECT 1
ROLLBACK

-- Other operators, types and methods.
CREATE TABLE zoo (cage int, animal text, EXCLUDE USING gist (cage WITH =, animal WITH <>));
INSERT INTO zoo VALUES (1, 'lion'), (1, 'lion'), (2, 'zebra'), (1, NULL)
----
CREATE TABLE
INSERT 0 4

INSERT INTO zoo VALUES (1, 'zebra')
----
ERROR 23P01: conflicting key value violates exclusion constraint "zoo_cage_animal_excl"
DETAIL: Key (cage, animal)=(1, zebra) conflicts with existing key (cage, animal)=(1, lion).

INSERT INTO zoo VALUES (2, 'lion')
----
ERROR 23P01: conflicting key value violates exclusion constraint "zoo_cage_animal_excl"
DETAIL: Key (cage, animal)=(2, lion) conflicts with existing key (cage, animal)=(2, zebra).

CREATE TABLE apart (r numrange, EXCLUDE USING spgist (r WITH -|-));
INSERT INTO apart VALUES ('[1.0,2.0)'), ('[1.5,3)'), ('(3,4)')
----
CREATE TABLE
INSERT 0 3

INSERT INTO apart VALUES ('[2.00,2.5)')
----
ERROR 23P01: conflicting key value violates exclusion constraint "apart_r_excl"
DETAIL: Key (r)=([2.00,2.5)) conflicts with existing key (r)=([1.0,2.0)).

CREATE TABLE shifts (m int8multirange, EXCLUDE USING gist (m WITH &&));
INSERT INTO shifts VALUES ('{[1,3),[7,9)}'), ('{[3,7),[9,100)}'), ('{}')
----
CREATE TABLE
INSERT 0 3

INSERT INTO shifts VALUES ('{[-5,0),[50,51)}')
----
ERROR 23P01: conflicting key value violates exclusion constraint "shifts_m_excl"
DETAIL: Key (m)=({[-5,0),[50,51)}) conflicts with existing key (m)=({[3,7),[9,100)}).

CREATE TABLE nets (n cidr, EXCLUDE USING gist (n inet_ops WITH &&));
INSERT INTO nets VALUES ('10.0.0.0/9'), ('10.128.0.0/9'), ('::/1'), ('8000::1/128'), ('8000::2/128')
----
CREATE TABLE
INSERT 0 5

INSERT INTO nets VALUES ('10.200.1.0/24')
----
ERROR 23P01: conflicting key value violates exclusion constraint "nets_n_excl"
DETAIL: Key (n)=(10.200.1.0/24) conflicts with existing key (n)=(10.128.0.0/9).

INSERT INTO nets VALUES ('8000::2/127')
----
ERROR 23P01: conflicting key value violates exclusion constraint "nets_n_excl"
DETAIL: Key (n)=(8000::2/127) conflicts with existing key (n)=(8000::2/128).

CREATE TABLE pairs (a int, b text, EXCLUDE (a WITH =, b WITH =) WHERE (a > 0), CONSTRAINT hashed EXCLUDE USING hash (b WITH =) DEFERRABLE INITIALLY DEFERRED);
INSERT INTO pairs VALUES (1, 'x'), (1, NULL), (1, NULL), (0, 'y')
----
CREATE TABLE
INSERT 0 4

INSERT INTO pairs VALUES (1, 'x')
----
ERROR 23P01: conflicting key value violates exclusion constraint "pairs_a_b_excl"
DETAIL: Key (a, b)=(1, x) conflicts with existing key (a, b)=(1, x).

INSERT INTO pairs VALUES (0, 'y')
----
ERROR 23P01: conflicting key value violates exclusion constraint "hashed"
DETAIL: Key (b)=(y) conflicts with existing key (b)=(y).

SELECT conname, pg_get_constraintdef(oid) FROM pg_constraint WHERE conrelid = 'pairs'::regclass ORDER BY 1
----
conname | pg_get_constraintdef
hashed | EXCLUDE USING hash (b WITH =) DEFERRABLE INITIALLY DEFERRED
pairs_a_b_excl | EXCLUDE USING btree (a WITH =, b WITH =) WHERE ((a > 0))
SELECT 2

-- Quorate only: PostgreSQL has no trigram class for this equality.
CREATE EXTENSION citext; CREATE EXTENSION pg_trgm;
CREATE TABLE desk (name citext, r int4range, EXCLUDE USING gist (name gist_trgm_ops WITH =, r WITH &&));
INSERT INTO desk VALUES ('Ab', '[1,2)');
SELECT name FROM desk WHERE name::text = 'Ab' AND r && '[1,2)'
----
CREATE EXTENSION
CREATE EXTENSION
CREATE TABLE
INSERT 0 1
name
Ab
SELECT 1

-- Definitions that are refused.
CREATE TABLE bad (r int4range, EXCLUDE (r WITH &&))
----
ERROR 42809: operator && does not belong to the operator class of its key
POSITION: 41
HINT: Only = works without USING gist.

CREATE TABLE bad (r int4range, EXCLUDE USING gist (r WITH @>))
----
ERROR 42809: operator @> cannot exclude rows
POSITION: 52
HINT: An exclusion constraint takes commutative operators: =, <>, && and -|-.

CREATE TABLE bad (r int4range, EXCLUDE USING gist (r WITH <>))
----
ERROR 42809: operator <> does not belong to the operator class of its key
POSITION: 52

CREATE TABLE bad (a int, EXCLUDE USING gist (a WITH &&))
----
ERROR 42883: operator does not exist: integer && integer
POSITION: 46
HINT: No operator matches the given name and argument types. You might need to add explicit type casts.

CREATE TABLE bad (a int[], EXCLUDE USING gin (a WITH &&))
----
ERROR 0A000: access method "gin" does not support exclusion constraints
POSITION: 42
HINT: Use btree.

CREATE TABLE bad (a int, EXCLUDE USING gist (b WITH =))
----
ERROR 42703: column "b" named in key does not exist
POSITION: 46

CREATE TABLE bad (a int, EXCLUDE USING gist ((a + random()) WITH =))
----
ERROR 42P17: functions in index expression must be marked IMMUTABLE
POSITION: 47

CREATE TABLE bad (a int, EXCLUDE (a WITH =)) PARTITION BY LIST (a)
----
ERROR 0A000: exclusion constraints are not supported on partitioned tables
HINT: Add the constraint to each partition.

-- Only partitions can have the constraint.
CREATE TABLE parted (a int, r int4range) PARTITION BY LIST (a);
CREATE TABLE part1 PARTITION OF parted (EXCLUDE USING gist (r WITH &&)) FOR VALUES IN (1);
CREATE TABLE part2 PARTITION OF parted DEFAULT
----
CREATE TABLE
CREATE TABLE
CREATE TABLE

ALTER TABLE parted ADD EXCLUDE (a WITH =)
----
ERROR 0A000: exclusion constraints are not supported on partitioned tables
HINT: Add the constraint to each partition.

INSERT INTO parted VALUES (1, '[1,3)'), (2, '[1,3)'), (2, '[1,3)'), (1, '[2,4)') ON CONFLICT DO NOTHING
----
INSERT 0 3

UPDATE parted SET a = 1
----
ERROR 23P01: conflicting key value violates exclusion constraint "part1_r_excl"
DETAIL: Key (r)=([1,3)) conflicts with existing key (r)=([1,3)).

-- The DETAIL shows no key to a role that may not read all of it.
CREATE ROLE booker; GRANT INSERT ON booking TO booker; GRANT SELECT (place) ON booking TO booker
----
CREATE ROLE
GRANT
GRANT

SET ROLE booker; INSERT INTO booking VALUES (50, 4, '[2,3)')
----
SET
ERROR 23P01: conflicting key value violates exclusion constraint "once"
DETAIL: Key conflicts with existing key.

RESET ROLE;
GRANT SELECT ON booking TO booker;
ALTER TABLE booking ENABLE ROW LEVEL SECURITY;
CREATE POLICY own ON booking USING (id = 50)
----
RESET
GRANT
ALTER TABLE
CREATE POLICY

SET ROLE booker; INSERT INTO booking VALUES (50, 4, '[2,3)')
----
SET
ERROR 23P01: conflicting key value violates exclusion constraint "once"
DETAIL: Key conflicts with existing key.

RESET ROLE; DROP OWNED BY booker; DROP ROLE booker
----
RESET
DROP OWNED
DROP ROLE

DO $$ BEGIN INSERT INTO booking VALUES (50, 4, '[2,3)'); EXCEPTION WHEN exclusion_violation THEN RAISE NOTICE 'taken'; END $$
----
NOTICE: taken
DO

-- Quorate only: PostgreSQL has no CHECK TABLE.
CHECK TABLE booking, stay, zoo, pairs, nets
----
object | subject | status | detail
postgres.public.booking | rows | ok | rows: 427, indexes: 2, constraints: 0
postgres.public.stay | rows | ok | rows: 3, indexes: 2, constraints: 0
postgres.public.zoo | rows | ok | rows: 4, indexes: 2, constraints: 0
postgres.public.pairs | rows | ok | rows: 4, indexes: 3, constraints: 0
postgres.public.nets | rows | ok | rows: 5, indexes: 2, constraints: 0
postgres.public.booking | replicas | ok | ranges: 1, replicas: 1
postgres.public.stay | replicas | ok | ranges: 1, replicas: 1
postgres.public.zoo | replicas | ok | ranges: 1, replicas: 1
postgres.public.pairs | replicas | ok | ranges: 1, replicas: 1
postgres.public.nets | replicas | ok | ranges: 1, replicas: 1
CHECK
