-- Debezium's outbox pattern: a transaction writes its events, and deletes them again. Their order is not that of their keys.
CREATE TABLE outbox (id uuid PRIMARY KEY, aggregatetype text, aggregateid text, type text, payload jsonb);
BEGIN;
INSERT INTO outbox VALUES ('f0000000-0000-4000-8000-000000000000', 'order', '7', 'created', '{"state": "created"}');
INSERT INTO outbox VALUES ('10000000-0000-4000-8000-000000000000', 'order', '7', 'cancelled', '{"state": "cancelled"}');
DELETE FROM outbox WHERE type = 'created';
DELETE FROM outbox WHERE type = 'cancelled';
COMMIT;
BEGIN;
SAVEPOINT first_try;
INSERT INTO outbox VALUES ('20000000-0000-4000-8000-000000000000', 'order', '8', 'lost', '{"state": "rolled back"}');
ROLLBACK TO first_try;
INSERT INTO outbox VALUES ('20000000-0000-4000-8000-000000000000', 'order', '8', 'created', '{"state": "created"}');
DELETE FROM outbox;
INSERT INTO outbox VALUES ('20000000-0000-4000-8000-000000000000', 'order', '8', 'paid', '{"state": "paid"}');
DELETE FROM outbox;
COMMIT;
INSERT INTO outbox VALUES ('30000000-0000-4000-8000-000000000000', 'parcel', '8', 'shipped', '{"state": "shipped"}');
