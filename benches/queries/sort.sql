-- Sorts of ten million rows, over sort-schema.sql. The format is described in suite.py.

-- name: order_by
select id, k, name from big order by k, id offset 9999000;
