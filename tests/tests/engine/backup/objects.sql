-- One object of each kind. tests/released/backup.sh saves the same, so only add to it.
CREATE ROLE ann LOGIN PASSWORD 'secret';
CREATE ROLE staff;
GRANT staff TO ann;
CREATE SCHEMA shop AUTHORIZATION ann;
CREATE EXTENSION citext;
CREATE EXTENSION pg_trgm;
CREATE TYPE shop.mood AS ENUM ('sad', 'fine');
CREATE DOMAIN shop.price AS numeric(8, 2) CHECK (VALUE >= 0);
CREATE TYPE shop.place AS (street text, mood shop.mood);
CREATE SEQUENCE shop.tickets START 100;
CREATE FUNCTION shop.twice(n int) RETURNS int IMMUTABLE LANGUAGE sql AS 'SELECT 2 * n';
CREATE FUNCTION shop.twice(m shop.mood) RETURNS text LANGUAGE sql AS 'SELECT m::text || m::text';
CREATE TABLE shop.customers (
  id serial PRIMARY KEY, email citext UNIQUE, name text COLLATE "C", mood shop.mood DEFAULT 'fine', moods shop.mood[],
  home shop.place, tags jsonb, words tsvector GENERATED ALWAYS AS (to_tsvector('english', name)) STORED
);
CREATE INDEX ON shop.customers (name);
CREATE INDEX ON shop.customers (mood);
CREATE INDEX ON shop.customers (shop.twice(id)) WHERE mood = 'fine';
CREATE INDEX ON shop.customers USING gin (tags);
CREATE INDEX ON shop.customers USING gin (words);
CREATE INDEX ON shop.customers USING gin (name gin_trgm_ops);
CREATE TABLE shop.orders (
  id bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY, customer int REFERENCES shop.customers, total shop.price CHECK (total < 1000),
  ticket bigint DEFAULT nextval('shop.tickets'), seller name DEFAULT current_user
);
CREATE TABLE shop.log (day date, line text) PARTITION BY RANGE (day);
CREATE TABLE shop.log_old PARTITION OF shop.log FOR VALUES FROM (MINVALUE) TO ('2020-01-01');
CREATE TABLE shop.log_new PARTITION OF shop.log DEFAULT;
CREATE INDEX ON shop.log (line);
CREATE FUNCTION shop.note() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN INSERT INTO shop.log VALUES ('2024-01-01', 'order ' || NEW.id); RETURN NEW; END $$;
CREATE TRIGGER noted AFTER INSERT ON shop.orders FOR EACH ROW WHEN (NEW.total > 0) EXECUTE FUNCTION shop.note();
CREATE PROCEDURE shop.clear() LANGUAGE sql AS 'DELETE FROM shop.log';
ALTER TABLE shop.orders ENABLE ROW LEVEL SECURITY;
CREATE POLICY own ON shop.orders TO staff USING (seller = current_user);
GRANT SELECT ON shop.orders TO staff;
GRANT UPDATE (name) ON shop.customers TO ann;
COMMENT ON TABLE shop.orders IS 'All orders';
COMMENT ON COLUMN shop.orders.total IS 'With tax';
COMMENT ON FUNCTION shop.twice(int) IS 'Doubles';
INSERT INTO shop.customers (email, name, mood, moods, home, tags) VALUES
  ('Ann@example.com', 'Änne runs', 'fine', '{sad,fine}', ('High Street', 'sad'), '{"vip": true}'), ('bob@example.com', 'Bob', 'sad', NULL, NULL, '{}');
INSERT INTO shop.orders (customer, total) VALUES (1, 9.5), (2, 20), (1, 0);
INSERT INTO shop.log VALUES ('2019-05-05', 'opened');
ALTER TABLE shop.customers ADD COLUMN level shop.mood DEFAULT 'sad';
CREATE VIEW shop.sales AS SELECT c.name, sum(o.total) AS total FROM shop.orders o JOIN shop.customers c ON c.id = o.customer GROUP BY c.name;
CREATE MATERIALIZED VIEW shop.best AS SELECT * FROM shop.sales;
CREATE STATISTICS shop.spending (mcv) ON customer, (total * 2) FROM shop.orders;
