-- Every affinity, odd names, and each thing that cannot be carried over.
PRAGMA user_version = 7;
CREATE TABLE Customer (
    Id INTEGER PRIMARY KEY AUTOINCREMENT,
    "eMail" VARCHAR(5) NOT NULL COLLATE NOCASE UNIQUE,
    user TEXT DEFAULT "nobody",
    active BOOLEAN NOT NULL DEFAULT 1 CHECK (ACTIVE IN (0, 1)),
    joined DATETIME DEFAULT CURRENT_TIMESTAMP,
    seen INTEGER DEFAULT (strftime('%s', 'now')),
    token BLOB DEFAULT (randomblob(4))
);
INSERT INTO Customer VALUES (1, 'Ann@example.com', 'ann', 1, '2024-02-29 10:00:00', 5, NULL), (2, 'bob@example.com', NULL, 0, NULL, 6, NULL);
INSERT INTO Customer (id, email) VALUES (41, 'gone');
DELETE FROM Customer WHERE id = 41;

CREATE TABLE affinity (id INTEGER PRIMARY KEY, i UNSIGNED BIG INT, t NATIVE CHARACTER(3), b BLOB, r DOUBLE, n DECIMAL(4, 1), none);
INSERT INTO affinity VALUES
    (1, 9223372036854775807, 'tab' || char(9) || 'line' || char(13, 10) || '\. \N \n ''; --', x'00ff5c', 0.1, 1.25, 1),
    (2, -9223372036854775808, '', x'', 1e999, 12345678901234567, 2),
    (3, NULL, NULL, NULL, NULL, NULL, NULL),
    (4, 0, '日本語 🦀', x'0a', -1.0 / 3, 1e-7, -3),
    (5, 7, '\N', x'4e', 1e300, -2, 4);

CREATE TABLE "we""ird'); DROP TABLE affinity; --" ([a b] TEXT, `c``d` INT, 'select' REAL, "ü" DEFAULT 'it''s', PRIMARY KEY (`C``D` DESC, [A B])) WITHOUT ROWID;
INSERT INTO "we""ird'); DROP TABLE affinity; --" VALUES ('x''); DROP TABLE affinity; --', 1, 2, 'y'), ('z', 1, NULL, NULL);

CREATE TABLE item (
    sku TEXT PRIMARY KEY ON CONFLICT REPLACE,
    stock INTEGER,
    price REAL CONSTRAINT positive CHECK (price > 0),
    gross AS (round(price * 1.2, 2)),
    owner REFERENCES CUSTOMER ON DELETE CASCADE,
    note TEXT
);
INSERT INTO item (sku, stock, price, owner, note) VALUES ('a', 1, 10, 1, 'cut' || char(0) || 'off'), (NULL, 2, 2.5, 9, NULL), ('c', 'n/a', 1, NULL, NULL);

CREATE UNIQUE INDEX active_users ON customer (lower(USER) DESC) WHERE Active = 1;
CREATE INDEX notes ON item (note COLLATE NOCASE, price);
CREATE VIEW first_owner AS SELECT * FROM owners ORDER BY Who LIMIT 1;
CREATE VIEW owners AS
    SELECT c.user AS "Who", ifnull(group_concat(I.SKU, '+'), "none") skus, CAST(sum(price) / 4 AS INTEGER) AS quarter
    FROM customer C LEFT JOIN Item AS i ON i.owner == c.ID WHERE c.EMAIL LIKE '%EXAMPLE%' AND c.seen IS NOT 7 GROUP BY c.user;
CREATE VIEW days AS SELECT date(joined, 'localtime') FROM customer;
CREATE TRIGGER audit AFTER INSERT ON item BEGIN SELECT CASE WHEN 1 THEN 2 END; SELECT 3; END;
CREATE VIRTUAL TABLE words USING fts5 (body);
INSERT INTO words VALUES ('hello');
ANALYZE;
