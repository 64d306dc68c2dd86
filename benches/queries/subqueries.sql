-- Correlated subqueries that no equality alone makes a join, over web-schema.sql. The format is described in suite.py.

-- name: inequality
select p.id, (select count(*) from products q where q.category_id < p.category_id) from products p where p.id <= 500 order by 1;

-- name: under_or
select u.id, (select count(*) from brands b where b.country_id = u.country_id or b.id = u.plan_id) from users u where u.id <= 10000 order by 1;

-- name: latest_per_row
select count(*), sum((select total from orders o where o.user_id = u.id order by created_at desc, id desc limit 1)) from users u;

-- name: groups_per_row
select count(*), sum(s.n) from users u, lateral (select status, count(*) as n from orders o where o.user_id = u.id group by status) s;

-- name: window_per_row
select count(*), sum(s.place) from users u, lateral (select rank() over (order by total) as place from orders o where o.user_id = u.id) s
where u.plan_id = 1;

-- name: union_per_row
select sum((select count(*) from (select country_id from brands b where b.id = p.brand_id union select department_id from categories c where c.id = p.category_id) s))
from products p;

-- name: two_levels
select sum((select count(*) from orders o where o.user_id = u.id and o.total > (select avg(price) + u.plan_id from items i where i.order_id = o.id)))
from users u where u.id <= 5000;
