-- Views of the forms that applications have. Each orders its rows, and gives the text that sqlite3 prints.
CREATE TABLE maker (Id INTEGER PRIMARY KEY, name TEXT COLLATE NOCASE, boss INTEGER, "Home Town" TEXT);
INSERT INTO maker VALUES (1, 'ann', NULL, 'Oslo'), (2, 'Bob', 1, NULL), (3, 'cy', 2, 'Oslo'), (4, 'ANN', 1, 'Rome');
CREATE TABLE part (no INTEGER PRIMARY KEY, id INTEGER, retired TEXT DEFAULT '0', price NUMERIC, weight REAL);
INSERT INTO part VALUES (1, 1, '0', 7, 1), (2, 1, '1', 2.5, NULL), (3, 3, '00', 19.99, 0.5), (4, 9, '0', NULL, 2);
CREATE TABLE sale (no INTEGER, pieces INTEGER, rebate REAL, sent DATETIME);
INSERT INTO sale VALUES
    (1, 2, 0, '2020-01-01 00:00:00.000'), (1, 3, 0.25, '2020-12-31 00:00:00.000'), (2, 0, 0, '2020-06-30 12:00:00.500'), (3, 100, 0, NULL);

CREATE VIEW text_with_number AS SELECT p.no, m.NAME FROM [part] p, maker m WHERE ((p.retired) = 0) AND m.id = p.id OR retired <> 1 AND m.id = 4 ORDER BY 1, m.id;
CREATE VIEW period AS SELECT no, sent || '' FROM sale WHERE sent BETWEEN DATETIME('2020-01-01') AND DATETIME('2020-12-31') ORDER BY sent;
CREATE VIEW turnover AS SELECT sale.no, (sum(price * pieces * (1 - rebate) / 100) * 100) || '' AS total FROM sale JOIN part USING (no) GROUP BY sale.no ORDER BY 1;
CREATE VIEW cents AS SELECT CAST(price * 100 AS INTEGER), (price / 2) || '', (price * 2 / 4) || '' FROM part ORDER BY price DESC;
CREATE VIEW sum_of_texts AS SELECT (name + ' ' + "Home Town") || '' FROM maker ORDER BY id;
CREATE VIEW dear AS SELECT no FROM part WHERE price > (SELECT avg(price) FROM part) OR NOT EXISTS (SELECT 1 FROM sale WHERE sale.no = part.no) ORDER BY no;
CREATE VIEW compound AS SELECT id, 'maker' AS kind FROM maker UNION SELECT no, 'part' FROM part INTERSECT SELECT * FROM (VALUES (1, 'part'), (2, 'maker'), (7, 'x')) ORDER BY kind DESC, id;
CREATE VIEW chain AS WITH up (who, depth) AS (SELECT 3, 0 UNION ALL SELECT boss, depth + 1 FROM up JOIN maker ON id = who) SELECT * FROM up ORDER BY who;
CREATE VIEW calendar AS
    WITH RECURSIVE days (day, n) AS (VALUES ('2024-02-27', 1) UNION ALL SELECT date(day, '+1 day'), n / 2 + CAST(1.5 AS NUMERIC) FROM days WHERE day < '2024-03-01')
    SELECT day, n || '' FROM days ORDER BY day;
CREATE VIEW outer_using AS SELECT id, maker.id, part.no FROM maker FULL JOIN part USING (id) ORDER BY 1, 3;
CREATE VIEW natural_join AS SELECT * FROM maker NATURAL LEFT JOIN (SELECT id, count(*) n FROM part GROUP BY id) ORDER BY name, id;
CREATE VIEW nested_join AS SELECT m.*, s.pieces FROM maker m LEFT JOIN (part p JOIN sale s ON s.no = p.no) ON p.id = m.id ORDER BY m.id, pieces;
CREATE VIEW aliases AS SELECT -no AS no, pieces / 2 half, count(*) FROM sale WHERE half < 9 GROUP BY no, half HAVING count(*) ORDER BY no, half + 0;
CREATE VIEW limits AS SELECT id, (SELECT no FROM part WHERE part.id = maker.id ORDER BY no DESC) FROM (SELECT * FROM maker ORDER BY id LIMIT 1, -1) AS maker ORDER BY id LIMIT 2;
CREATE VIEW windows AS
    SELECT row_number() OVER w, dense_rank() OVER (ORDER BY boss), ntile(2) OVER w, lead(name) OVER w, first_value(boss) OVER w, last_value(id) OVER w,
        nth_value(id, 2) OVER w, percent_rank() OVER w || '', cume_dist() OVER w || '',
        sum(id) OVER (PARTITION BY "Home Town" ORDER BY id DESC ROWS BETWEEN 1 PRECEDING AND CURRENT ROW)
    FROM maker WINDOW w AS (ORDER BY id) ORDER BY id;
CREATE VIEW without_case AS SELECT count(DISTINCT name), upper(max(name)), sum(name IN ('BOB', 'Cy')) FROM maker;
CREATE VIEW on_a_view AS SELECT DISTINCT half * 3 / 2, coalesce(NULL, "unknown") FROM aliases ORDER BY 1 DESC;
CREATE VIEW reals AS SELECT 1e15 || '', 1e14 || '', -1e-5 || '', (0.1 + 0.2) || '', (1.0 / 3) || '', 2 || 3 * 2;
