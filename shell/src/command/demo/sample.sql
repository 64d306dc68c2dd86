BEGIN;
CREATE TABLE book (
    id int PRIMARY KEY,
    title text NOT NULL,
    author text NOT NULL,
    price numeric(5, 2) NOT NULL,
    stock int NOT NULL CHECK (stock >= 0)
);
CREATE TABLE customer (
    id int PRIMARY KEY,
    name text NOT NULL,
    city text NOT NULL
);
CREATE TABLE purchase (
    customer_id int REFERENCES customer,
    book_id int REFERENCES book,
    quantity int NOT NULL DEFAULT 1 CHECK (quantity > 0),
    PRIMARY KEY (customer_id, book_id)
);
INSERT INTO book VALUES
    (1, 'Emma', 'Jane Austen', 8.50, 12),
    (2, 'Persuasion', 'Jane Austen', 7.00, 5),
    (3, 'Frankenstein', 'Mary Shelley', 9.00, 20),
    (4, 'Middlemarch', 'George Eliot', 12.50, 7),
    (5, 'Moby-Dick', 'Herman Melville', 11.00, 3),
    (6, 'The Time Machine', 'H. G. Wells', 6.50, 15),
    (7, 'The Invisible Man', 'H. G. Wells', 6.50, 9),
    (8, 'Flatland', 'Edwin Abbott', 5.00, 30);
INSERT INTO customer VALUES
    (1, 'Ada', 'London'),
    (2, 'Bruno', 'Lisbon'),
    (3, 'Chidi', 'Lagos'),
    (4, 'Dana', 'London'),
    (5, 'Emi', 'Osaka'),
    (6, 'Farid', 'Lisbon');
INSERT INTO purchase VALUES
    (1, 3, 2), (1, 8, 3), (2, 1, 1), (2, 5, 1), (3, 3, 1), (3, 4, 1),
    (3, 6, 2), (4, 1, 2), (4, 2, 1), (5, 3, 4), (5, 8, 1), (6, 7, 1);
COMMIT;
ALTER TABLE book SPLIT AT VALUES (5);
ALTER TABLE customer SPLIT AT VALUES (4);
ALTER TABLE purchase SPLIT AT VALUES (4, 1);
ANALYZE book, customer, purchase;
