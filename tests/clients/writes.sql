-- Changes of the tables of published.sql.
INSERT INTO typed VALUES (1, 9007199254740993, true, 12.5, 0.1, 'Änne', E'two\nlines', '\x00ff', '2026-02-03', '2026-02-03 04:05:06.7+01',
    '2026-02-03 04:05:06.789', '1 month 2 days 03:04:05', 'a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11', '{"a": [1, null]}', '{a,"b c",NULL}', 'fine',
    50, '10.0.0.1/8', '[1,5)');
INSERT INTO typed (id) VALUES (2), (3);
UPDATE typed SET mood = 'sad', note = '' WHERE id = 1;
BEGIN;
DELETE FROM typed WHERE id = 3;
UPDATE typed SET flag = false WHERE id = 2;
INSERT INTO log VALUES (1, 'both');
COMMIT;
BEGIN;
INSERT INTO log VALUES (2, 'never');
ROLLBACK;
INSERT INTO private VALUES (1);
INSERT INTO customer VALUES (1, 'Ann', 'NO', 'a'), (100, 'Bob', 'IT', 'b');
UPDATE customer SET name = 'Anne' WHERE id = 1;
UPDATE customer SET id = 2 WHERE id = 100;
UPDATE customer SET id = 101 WHERE id = 1;
UPDATE log SET line = NULL;
DELETE FROM log;
INSERT INTO part VALUES ('bolt', 5);
UPDATE part SET stock = 4;
UPDATE part SET code = 'screw';
DELETE FROM part;
INSERT INTO event VALUES (1, 'low');
INSERT INTO event VALUES (11, 'high');
UPDATE event SET kind = 'higher' WHERE id = 11;
ALTER TABLE part ADD COLUMN weight real;
INSERT INTO part VALUES ('nut', 1, 0.5);
TRUNCATE event;
