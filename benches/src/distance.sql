CREATE TABLE plain (k int PRIMARY KEY, v int);
CREATE TABLE other (k int PRIMARY KEY, v int);
CREATE TABLE parent (k int PRIMARY KEY);
CREATE TABLE parent2 (k int PRIMARY KEY);
CREATE TABLE parent3 (k int PRIMARY KEY);
CREATE TABLE web (id bigserial PRIMARY KEY, u int UNIQUE, p int REFERENCES parent, p2 int REFERENCES parent2, p3 int REFERENCES parent3);
CREATE TABLE warehouse (w int PRIMARY KEY, tax int);
CREATE TABLE district (d int PRIMARY KEY, w int REFERENCES warehouse, tax int, next int);
CREATE TABLE customer (c int PRIMARY KEY, discount int);
CREATE TABLE item (i int PRIMARY KEY, price int);
CREATE TABLE stock (i int PRIMARY KEY, quantity int);
CREATE TABLE orders (o int PRIMARY KEY, c int REFERENCES customer);
CREATE INDEX ON orders (c, o);
CREATE TABLE new_order (o int PRIMARY KEY REFERENCES orders);
CREATE TABLE order_line (o int REFERENCES orders, n int, i int REFERENCES stock, PRIMARY KEY (o, n));

INSERT INTO plain SELECT g, 0 FROM generate_series(1, 1000) g;
INSERT INTO other SELECT g, 0 FROM generate_series(1, 1000) g;
INSERT INTO parent SELECT generate_series(1, 1000);
INSERT INTO parent2 SELECT generate_series(1, 1000);
INSERT INTO parent3 SELECT generate_series(1, 1000);
INSERT INTO warehouse SELECT g, 1 FROM generate_series(1, 1000) g;
INSERT INTO district SELECT g, g, 1, 1 FROM generate_series(1, 1000) g;
INSERT INTO customer SELECT g, 1 FROM generate_series(1, 1000) g;
INSERT INTO item SELECT g, 1 FROM generate_series(1, 1000) g;
INSERT INTO stock SELECT g, 1000000 FROM generate_series(1, 1000) g;

CREATE PROCEDURE place_order(number int, place int) LANGUAGE plpgsql AS $$
DECLARE
    found_value int;
BEGIN
    SELECT tax INTO found_value FROM warehouse WHERE w = place;
    SELECT next INTO found_value FROM district WHERE d = place FOR UPDATE;
    UPDATE district SET next = next + 1 WHERE d = place;
    SELECT discount INTO found_value FROM customer WHERE c = place;
    INSERT INTO orders VALUES (number, place);
    INSERT INTO new_order VALUES (number);
    FOR line IN 0..9 LOOP
        SELECT price INTO found_value FROM item WHERE i = place + line;
        SELECT quantity INTO found_value FROM stock WHERE i = place + line FOR UPDATE;
        UPDATE stock SET quantity = quantity - 1 WHERE i = place + line;
        INSERT INTO order_line VALUES (number, line, place + line);
    END LOOP;
END $$;
