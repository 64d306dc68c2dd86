-- One object of every kind, with rows, owners, privileges and comments.
CREATE SCHEMA shop AUTHORIZATION clerk;
COMMENT ON SCHEMA shop IS 'sales';
GRANT USAGE ON SCHEMA shop TO auditor;
ALTER DEFAULT PRIVILEGES IN SCHEMA shop GRANT SELECT ON TABLES TO auditor;

CREATE TYPE shop.state AS ENUM ('new', 'paid', 'sent');
ALTER TYPE shop.state ADD VALUE 'packed' BEFORE 'sent';
CREATE DOMAIN shop.price AS numeric(10, 2) NOT NULL DEFAULT 0 CONSTRAINT positive CHECK (VALUE >= 0);
CREATE TYPE shop.address AS (street text, zip integer);
COMMENT ON TYPE shop.state IS 'of an order';
ALTER TYPE shop.address OWNER TO clerk;

CREATE SEQUENCE shop.tickets AS integer START 100 INCREMENT 5 MAXVALUE 100000 CYCLE;
CREATE TABLE shop.customer (
    id serial PRIMARY KEY,
    name varchar(40) NOT NULL CHECK (name <> ''),
    email text UNIQUE,
    tags text[] DEFAULT '{}',
    "Odd ""name""" jsonb,
    gone integer,
    since timestamptz DEFAULT now(),
    photo bytea
);
ALTER TABLE shop.customer DROP COLUMN gone;
ALTER TABLE shop.customer ADD COLUMN home shop.address;
CREATE TABLE shop.orders (
    id bigint GENERATED ALWAYS AS IDENTITY (START WITH 10) PRIMARY KEY,
    customer integer NOT NULL REFERENCES shop.customer ON DELETE CASCADE,
    ticket integer DEFAULT nextval('shop.tickets'),
    net numeric(10, 2) DEFAULT NULL,
    UNIQUE NULLS NOT DISTINCT (customer, ticket)
);
ALTER TABLE shop.orders ADD COLUMN state shop.state DEFAULT 'new', ADD COLUMN postage shop.price;
ALTER TABLE shop.orders ADD COLUMN gross numeric GENERATED ALWAYS AS (net * 1.2) STORED;
ALTER TABLE shop.orders ADD COLUMN follows bigint REFERENCES shop.orders DEFERRABLE INITIALLY DEFERRED;
CREATE UNLOGGED TABLE log ("time" date, line text, level smallint, took interval, share double precision, key uuid);
ALTER TABLE shop.customer OWNER TO clerk;
GRANT SELECT (name), INSERT ON shop.customer TO auditor WITH GRANT OPTION;
GRANT USAGE ON SEQUENCE shop.tickets TO PUBLIC;

CREATE INDEX ON log ("time" DESC, level);
CREATE UNIQUE INDEX by_email ON shop.customer (lower(email)) WHERE email IS NOT NULL;
CREATE INDEX by_net ON shop.orders (net NULLS FIRST) INCLUDE (ticket);
COMMENT ON TABLE shop.orders IS 'it''s the orders';
COMMENT ON COLUMN shop.orders.net IS 'without tax';
COMMENT ON INDEX log_time_level_idx IS 'newest first';
COMMENT ON CONSTRAINT customer_pkey ON shop.customer IS 'the key';

INSERT INTO shop.customer (name, email, tags, "Odd ""name""", since, photo) VALUES
    ('Ann', 'ann@example.com', '{a,"b c"}', '{"k": [1, 2.50]}', '2020-01-02 03:04:05+00', '\x00ff'),
    (E'tab\there\nand \\ ü', NULL, NULL, NULL, 'infinity', '');
UPDATE shop.customer SET home = CASE WHEN id = 1 THEN ('High St, 1', 12345)::shop.address END;
INSERT INTO shop.orders (customer, net) VALUES (1, 10), (2, 20.5);
UPDATE shop.orders SET state = 'packed' WHERE customer = 2;
INSERT INTO log VALUES ('2024-02-29', '\.', -1, '1 mon -2 days 03:00', 0.1, 'a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11');
ALTER TABLE log ADD CONSTRAINT known CHECK (level >= 0) NOT VALID;
SELECT setval('shop.tickets', 500), setval('shop.customer_id_seq', 20), setval('shop.orders_id_seq', 30);

CREATE VIEW shop.totals AS
    SELECT c.name, sum(o.net) AS net FROM shop.customer c JOIN shop.orders o ON o.customer = c.id GROUP BY c.name;
CREATE VIEW shop.large AS SELECT * FROM shop.totals WHERE net > 15;
CREATE VIEW shop.named AS SELECT id, name FROM shop.customer WHERE id > 0 WITH CHECK OPTION;
CREATE MATERIALIZED VIEW shop.kept AS SELECT name, net FROM shop.large;
CREATE MATERIALIZED VIEW shop.also_kept AS SELECT count(*) AS names FROM shop.kept;
CREATE UNIQUE INDEX ON shop.kept (name);
COMMENT ON VIEW shop.totals IS 'by customer';

CREATE EXTENSION citext;
CREATE EXTENSION pg_trgm WITH SCHEMA shop;
CREATE EXTENSION btree_gin;
CREATE EXTENSION "uuid-ossp";
CREATE DOMAIN shop.surname AS text COLLATE "sv-x-icu";
CREATE TABLE shop.article (
    id uuid PRIMARY KEY DEFAULT uuid_generate_v4(),
    code citext UNIQUE,
    title varchar(80) COLLATE "de-x-icu",
    author shop.surname,
    tags text[],
    facts jsonb,
    stock integer,
    wanted tsquery,
    words tsvector GENERATED ALWAYS AS (setweight(to_tsvector('german', title), 'A')) STORED
);
CREATE INDEX ON shop.article (title, author COLLATE "C" DESC);
CREATE INDEX ON shop.article USING gin (words);
CREATE INDEX ON shop.article USING gin (stock, tags) WHERE stock > 0;
CREATE INDEX ON shop.article USING gin (facts jsonb_path_ops);
CREATE EXTENSION hstore;
CREATE EXTENSION ltree WITH SCHEMA shop;
CREATE COLLATION shop.any_case (provider = icu, locale = 'und-u-ks-level2', deterministic = false);
CREATE COLLATION bytewise FROM "C";
COMMENT ON COLLATION shop.any_case IS 'ignores case';
CREATE TABLE shop.brand (name text COLLATE shop.any_case PRIMARY KEY, facts hstore CHECK (facts ? 'since'), shelf shop.ltree);
INSERT INTO shop.brand VALUES ('Acme', 'since=>1920', 'tools.heavy');
CREATE INDEX ON shop.brand (name COLLATE bytewise);
CREATE VIEW shop.founded AS SELECT facts -> 'since' AS year FROM shop.brand WHERE facts -> 'city' = 'x' COLLATE shop.any_case;
CREATE INDEX by_part ON shop.article USING gin (title shop.gin_trgm_ops);
CREATE INDEX by_title ON shop.article USING gist (to_tsvector('simple', title));
INSERT INTO shop.article VALUES
    ('a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11', 'Ab-1', 'Äpfel und Birnen', 'Åberg', '{fruit}', '{"kg": 2}', 3, 'apfel:* & !kern');

CREATE FUNCTION shop.slug(title text, glue text DEFAULT '-') RETURNS text LANGUAGE sql IMMUTABLE STRICT AS $$ SELECT replace(lower(title), ' ', glue) $$;
CREATE TABLE shop.note (id integer PRIMARY KEY, title text CHECK (shop.slug(title) <> ''), edits integer);
CREATE INDEX note_slug ON shop.note (shop.slug(title));
CREATE FUNCTION shop.notes(VARIADIC ids integer[]) RETURNS SETOF shop.note LANGUAGE sql STABLE SECURITY DEFINER SET search_path = shop, pg_temp
    ROWS 5 AS 'SELECT * FROM note WHERE id = ANY (ids)';
CREATE VIEW shop.slugs AS SELECT shop.slug(title) FROM shop.notes(1, 2);
CREATE PROCEDURE shop.retitle(which integer, INOUT wanted text) LANGUAGE plpgsql AS 'BEGIN UPDATE shop.note SET title = wanted WHERE id = which; END';
CREATE FUNCTION shop.edited() RETURNS trigger LANGUAGE plpgsql AS $body$
BEGIN
    NEW.edits := coalesce(OLD.edits, 0) + 1; -- $$
    RETURN NEW;
END $body$;
CREATE TRIGGER created BEFORE INSERT ON shop.note FOR EACH ROW EXECUTE FUNCTION shop.edited('it''s', 2);
CREATE TRIGGER edited BEFORE UPDATE OF title ON shop.note FOR EACH ROW WHEN (OLD.title IS DISTINCT FROM NEW.title) EXECUTE FUNCTION shop.edited();
CREATE TRIGGER in_bulk AFTER DELETE ON shop.note REFERENCING OLD TABLE AS gone EXECUTE FUNCTION shop.edited();
CREATE CONSTRAINT TRIGGER late AFTER UPDATE ON shop.note INITIALLY DEFERRED FOR EACH ROW EXECUTE FUNCTION shop.edited();
ALTER TABLE shop.note DISABLE TRIGGER in_bulk;
CREATE FUNCTION shop.latest(anyelement, anyelement) RETURNS anyelement LANGUAGE sql STRICT AS 'SELECT $2';
CREATE AGGREGATE shop.last(anyelement) (SFUNC = shop.latest, STYPE = anyelement, PARALLEL = safe);
CREATE AGGREGATE shop.joined(part text) (SFUNC = textcat, STYPE = text, INITCOND = '', FINALFUNC = upper);
COMMENT ON AGGREGATE shop.joined(text) IS 'shouts';
CREATE TABLE shop.offer (valid tstzrange, sizes int4multirange DEFAULT '{[36,47)}', price money, scanner macaddr, leaflet xml);
INSERT INTO shop.offer VALUES ('[2024-01-01 00:00+00,)', DEFAULT, 1999.5, '08:00:2b:01:02:03', '<b>new</b>');
COMMENT ON FUNCTION shop.slug IS 'for links';
COMMENT ON TRIGGER edited ON shop.note IS 'counts';
REVOKE EXECUTE ON FUNCTION shop.notes FROM PUBLIC;
GRANT EXECUTE ON FUNCTION shop.notes TO clerk;
INSERT INTO shop.note VALUES (1, 'First Note');
CALL shop.retitle(1, 'Second Thoughts');

CREATE TABLE shop.branch (name text PRIMARY KEY);
CREATE TABLE shop.visit (
    id bigserial,
    day date NOT NULL,
    branch text NOT NULL REFERENCES shop.branch,
    minutes integer CHECK (minutes > 0),
    PRIMARY KEY (day, branch, id)
) PARTITION BY RANGE (day);
CREATE INDEX ON shop.visit (minutes) WHERE minutes > 60;
CREATE TABLE shop.visit_old PARTITION OF shop.visit FOR VALUES FROM (MINVALUE) TO ('2026-01-01');
CREATE TABLE shop.visit_new PARTITION OF shop.visit (minutes DEFAULT 5) DEFAULT PARTITION BY LIST (branch);
CREATE TABLE shop.visit_north PARTITION OF shop.visit_new FOR VALUES IN ('Oslo', 'Bodø');
CREATE TABLE shop.visit_rest PARTITION OF shop.visit_new DEFAULT;
CREATE TABLE shop.rating (day date, branch text, visit bigint, FOREIGN KEY (day, branch, visit) REFERENCES shop.visit)
    PARTITION BY HASH (lower(branch), visit);
CREATE TABLE shop.rating_0 PARTITION OF shop.rating FOR VALUES WITH (MODULUS 2, REMAINDER 0);
CREATE TABLE shop.rating_1 PARTITION OF shop.rating FOR VALUES WITH (MODULUS 2, REMAINDER 1);
INSERT INTO shop.branch VALUES ('Oslo'), ('Rome');
INSERT INTO shop.visit (day, branch, minutes) VALUES ('2025-05-05', 'Rome', 9), ('2026-02-02', 'Oslo', 70), ('2026-03-03', 'Rome', 1);
INSERT INTO shop.rating SELECT day, branch, id FROM shop.visit ORDER BY id;
CREATE FUNCTION shop.keep_visit() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RETURN NEW; END';
CREATE TRIGGER kept BEFORE UPDATE ON shop.visit FOR EACH ROW EXECUTE FUNCTION shop.keep_visit();
ALTER TABLE shop.visit_new DISABLE TRIGGER kept;
ALTER TABLE shop.visit_north ENABLE TRIGGER kept;
ALTER TABLE shop.note CLUSTER ON note_pkey;
ALTER TABLE shop.visit ENABLE ROW LEVEL SECURITY, FORCE ROW LEVEL SECURITY;
CREATE POLICY own_branch ON shop.visit TO clerk USING (branch = current_setting('shop.branch'));
CREATE POLICY short ON shop.visit AS RESTRICTIVE FOR UPDATE USING (true) WITH CHECK (minutes < 600);
COMMENT ON POLICY short ON shop.visit IS 'ten hours at most';
CREATE EXTENSION btree_gist;
CREATE TABLE shop.booking (
    room int, during tsrange, net inet, holds bool,
    EXCLUDE USING gist (room WITH =, during WITH &&) WHERE (holds) DEFERRABLE
);
CREATE INDEX ON shop.booking USING gist (net inet_ops);
INSERT INTO shop.booking VALUES (1, '[2026-01-01,2026-01-03)', '10.0.0.1', true), (1, '[2026-01-02,2026-01-04)', NULL, false);
ALTER TABLE shop.booking REPLICA IDENTITY FULL;
ALTER TABLE shop.note REPLICA IDENTITY USING INDEX note_pkey;
CREATE PUBLICATION "Notes" FOR TABLE shop.note (id, title) WHERE (edits > 1 AND title <> 'it''s'), shop.visit WHERE (minutes > 5)
    WITH (publish = 'insert, update', publish_via_partition_root);
COMMENT ON PUBLICATION "Notes" IS 'for the search index';
CREATE PUBLICATION additions FOR TABLES IN SCHEMA shop WITH (publish = 'insert');
CREATE PUBLICATION silent FOR ALL TABLES WITH (publish = '');
CREATE STATISTICS shop.stays (ndistinct, mcv) ON room, holds, (room % 10) FROM shop.booking;
ALTER STATISTICS shop.stays SET STATISTICS 500;
COMMENT ON STATISTICS shop.stays IS 'rooms by floor';
