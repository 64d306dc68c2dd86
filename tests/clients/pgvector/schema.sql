-- Vectors in all kinds of definitions. The extension is off the search path, as it is while a dump is loaded.
SET client_min_messages = warning;
CREATE SCHEMA ext;
CREATE EXTENSION vector WITH SCHEMA ext;
SET search_path = public, ext;
CREATE DOMAIN place AS vector(3) CHECK (vector_norm(VALUE) < 1000);
CREATE TYPE mark AS (name text, at halfvec(2));
CREATE TABLE items (
    id int PRIMARY KEY,
    v vector(3) NOT NULL DEFAULT '[0,0,1]' CHECK (v <-> '[0,0,0]' > 0),
    h halfvec(3) GENERATED ALWAYS AS (v::halfvec(3)) STORED,
    p place,
    m mark,
    many vector(2)[]
);
CREATE INDEX ON items (v);
CREATE INDEX ON items ((binary_quantize(v)::bit(3)));
CREATE INDEX by_length ON items USING ivfflat (v) WITH (lists = 1);
CREATE INDEX by_angle ON items USING hnsw (h halfvec_cosine_ops) WITH (m = 16, ef_construction = 300);
CREATE INDEX by_product ON items USING hnsw ((p::halfvec(3)) halfvec_ip_ops) WHERE id > 9;
INSERT INTO items (id, v, p, m, many)
SELECT i, ARRAY[i, i % 5 - 2, 0.25], ARRAY[i, 1, 0.1]::vector, ROW('m', '[1,2.5]')::mark, ARRAY['[1,2]'::vector, NULL] FROM generate_series(1, 50) i;
CREATE VIEW summary AS SELECT id % 2 AS odd, avg(v) AS mean, sum(h) AS total, sum(id) AS ids FROM items GROUP BY 1;
CREATE VIEW nearest AS
SELECT id, v <=> '[1,2,3]' AS cosine, (v <#> h) + 1 AS product, v <+> p AS taxi, (v + v) || v AS longer, v::real[] AS numbers,
    subvector(v, 2, 1) AS part, binary_quantize(v) <~> '101' AS bits, v > '[3]' AS later, '[1,2]'::vector(2) AS sized
FROM items ORDER BY v <-> '[7,0,0]', id LIMIT 3;
CREATE FUNCTION closest(q vector) RETURNS int LANGUAGE sql STABLE SET search_path = public, ext
AS 'SELECT id FROM items ORDER BY v <-> q, id LIMIT 1';
CREATE FUNCTION nearby(q vector) RETURNS int LANGUAGE sql STABLE
BEGIN ATOMIC SELECT id FROM items WHERE vector_dims(v) = 3 ORDER BY v + v * q <-> q, id LIMIT 1; END;
