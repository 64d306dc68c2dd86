//! Statements answer in column batches of any size as they do row by row: the same rows, order, scales and errors.

use super::{answer, connect, node, run_all};

/// `d` has one scale and `x` many; `b` overflows; `s` is sometimes too long for a vector of texts.
const TABLES: &[&str] = &[
    "create table t (id int primary key, n int, h smallint, b bigint, d numeric(9, 2), x numeric, f float8, s text, \
     c char(3), day date, at timestamp, u uuid, j jsonb)",
    "create index on t (n desc, b)",
    "alter table t split at values (40), (90)",
    "insert into t select i, nullif(i % 7, 3), i * 200, 9223372036854775807 - i, nullif(i % 5, 0) / 4.0, \
     (array[1, 1.0, 2.50, 'NaN', 1e40, null, -3]::numeric[])[i % 7 + 1], \
     (array[0, '-0', 'NaN', -1.5, 2, null]::float8[])[i % 6 + 1], \
     case when i = 77 then repeat('é', 600) else nullif('name ' || i % 9, 'name 5') end, nullif(i % 11, 4), \
     case when i = 50 then 'infinity' else date '2020-01-01' + i % 40 end, \
     timestamp '2020-01-10' + i * interval '5 hours', md5((i % 3)::text)::uuid, \
     case when i % 10 = 0 then to_jsonb(i) else jsonb_build_object('a', jsonb_build_object('k', 1), 'k', \
     (array['\"v\"', '\"a\\\"b\"', 'null', '2.50', '[1, \"]\"]']::jsonb[])[i % 5 + 1], 'last', i % 2) end \
     from generate_series(1, 130) i",
    "create table r (id bigint primary key, n int, x numeric, s text)",
    "insert into r select 3 * i, nullif(i % 9, 1), (array[1.00, 2.5, null])[i % 3 + 1], 'name ' || i % 4 \
     from generate_series(1, 50) i",
    "create table p (id int, k int, s text, primary key (k, id)) partition by range (k)",
    "create table low partition of p for values from (0) to (2)",
    "create table high (s text, id int not null, k int not null)",
    "alter table p attach partition high for values from (2) to (9)",
    "insert into p select id, id % 5, s from t",
    "alter table r add column late int default 7, add column word text default 'old'",
    "update r set late = nullif(id, 30), word = null where id % 5 = 0",
];

const QUERIES: &[&str] = &[
    "select * from t",
    "select id, x, f, s, c, u from t where n > 1 and s not like '%8' and (d is null or n + 1 between 2 and 6)",
    "select id from t where c = '7' or c like '1_ ' or s in ('name 1', 'name 2') or n not in (1, 2, null)",
    "select id, n in (h, 2), x in (1, 2.5), f in (0, 2), n = any('{1,2,null}'), n = any('{}') from t",
    "select id, day < at, day > timestamp '2020-01-20 12:00', f > 0, f = 0, x >= d, d <> 1, s < c::text from t",
    "select d * n - 1, d * d + x, -d, n / 2, id % 7, f * 2, b::numeric * b, d / 3, at - day from t where id <> 50",
    "select case when n < 2 then d when n > 4 then 0 else x end, coalesce(n, h), coalesce(s, c, 'none') from t",
    "select case when n <> 0 then 10 / n end, n = 0 or 10 / n > 2 from t",
    "select upper(s), substr(c, 1, 1), extract(year from at), round(d, 1), greatest(n, 2), initcap(s) from t",
    "select j ->> 'k', j ->> 0, count(*) from t where j ->> 'last' = '1' or j ->> 'none' is null group by 1, 2",
    "select h + h from t",
    "select b + id * 2 from t",
    "select 1 / (id - 100) from t limit 99",
    "select id from t where 1 / (id - 100) = 0",
    "select sum(1 / (id - 100)) from t",
    "select count(*), count(n), sum(n), sum(b), avg(b), sum(d), avg(d), sum(x), min(s), max(c), min(x), max(f) from t",
    "select count(*), sum(n), min(s) from t where id % 2 = 2",
    "select n, sum(case when n = 1 then d else 0 end), sum(x) filter (where x < 3), count(*) from t group by n",
    "select x, f, count(*), max(day) from t group by x, f",
    "select c, s, u, sum(f), stddev(d), string_agg(c, ','), array_agg(n) from t group by c, s, u",
    "select n, count(distinct s), sum(distinct x), count(distinct f) filter (where id > 9) from t group by n",
    "select n, max(b) from t where n > 1 group by n",
    "select initcap(s), count(*) from t where initcap(s) <> 'Name 1' and n > 0 group by 1",
    "select n, c, count(*), sum(d), avg(b), min(s), max(day) from t group by rollup (1, 2)",
    "select n, u, min(x), max(f), max(c) from t group by cube (1, 2)",
    "select x, s, grouping(s, x), sum(f / 3), count(distinct n), array_agg(id) filter (where n > 4) from t \
     group by grouping sets ((x), (), (s, x), (x))",
    "select count(*), sum(n) from t group by grouping sets ((), ())",
    "select sum(id / 7::float8), avg(1e15 / id::float8), min(day), max(h), sum(h) from t group by id % 3",
    "select distinct case when id < 60 then n else b % 3 end, case when id > 90 then u end, 'a' from t",
    "select id from t order by n desc, d nulls first, day",
    "select id, row_number() over w, rank() over w, dense_rank() over w from t window w as (partition by x, c order by f)",
    "select sum(r), max(q) from (select rank() over (order by n, s) r, dense_rank() over (partition by u) q from t) w",
    "select id, row_number() over (), rank() over () from t",
    "select id from t order by n, s offset 123",
    "select id from t where n > 0 offset 200",
    "select t.id, r.id from t full join r on t.n + 0 = r.id + 0",
    "select distinct c, n from t",
    "select distinct x from t",
    "select distinct upper(s), n % 2 from t",
    "select id from t order by n desc, s, f nulls first",
    "select id from t order by f desc, x, c",
    "select id, s from t order by d * n nulls first, s desc limit 7",
    "select id from t order by day desc, h % 3 limit 5 offset 3",
    "select late, word, count(*) from r where late is distinct from 45 group by 1, 2",
    "select t.id, r.id, r.word from t join r on t.id + 0 = r.id + 0",
    "select t.id, r.id from t join r on t.h = r.id * 200 and t.s = r.s",
    "select t.id, r.id from t join r on t.x = r.x and t.n > r.n",
    "select count(*), sum(t.d) from t join r on t.h / 200 = r.n join r q on q.late = r.late where q.id % 2 = 0",
    "select t.id, r.id from t left join r on t.n = r.n and t.id < r.id - 90",
    "select t.id, r.id from t right join r on t.s = r.s and t.id > 120 + r.n",
    "select t.id, r.id from t full join r on t.s = r.s and t.id = r.id",
    "select t.id, r.id from t left join (select * from r where id % 2 = 2) r on t.s = r.s",
    "select r.id, t.id from r left join t on t.h = r.n * 200 where r.late = 7 and r.s = 'name 1' and r.n < 5",
    "select id from r where late = 7 and s = 'name 2' and not exists (select from t where t.h = r.n * 200 + 0 * r.late)",
    "select k, count(*), min(s) from p where k > (select 1) group by k",
    "select s, sum(id) from p group by s",
    "select id from p order by s desc, id limit 4",
    "select p.s, r.id from p join r on p.id + 0 = r.n",
    "select n, count(*), sum(x) from (select n, x from t union all select 1, 2.5 union all select n, x from r) u group by n",
    "select id from t where exists (select from r where r.s = t.s and r.id > t.id + 50)",
    "select id from t where not exists (select from r where r.x = t.x and r.n > t.n)",
];

#[tokio::test]
async fn batches_of_any_size_answer_as_rows_do() {
    let node = node().await;
    let mut session = connect(node.gateway(), "postgres").await.unwrap();
    run_all(&mut session, TABLES).await;
    // Too long for the code of a fragment.
    let list = (0..600).map(|number| (number * 400).to_string()).collect::<Vec<_>>().join(", ");
    let long = [
        format!("select id, n in ({list}), n not in ({list}, null), d in ({list}) from t where h in ({list})"),
        format!("select count(*) from t where h + 200 not in ({list})"),
    ];
    for sql in QUERIES.iter().copied().chain(long.iter().map(String::as_str)) {
        run_all(&mut session, &["set column_batch_rows = 0"]).await;
        let by_rows = answer(&mut session, sql).await;
        assert!(!by_rows.contains("ERROR 4") && !by_rows.contains("ERROR 0A"), "{sql}: {by_rows}");
        for rows in [3, 1_000] {
            run_all(&mut session, &[&format!("set column_batch_rows = {rows}")]).await;
            assert_eq!(answer(&mut session, sql).await, by_rows, "in batches of {rows}: {sql}");
        }
    }
    node.shutdown().await.unwrap();
}

#[tokio::test]
async fn leaseholders_do_their_part_and_operators_without_memory_run_in_rows() {
    let node = node().await;
    let mut session = connect(node.gateway(), "postgres").await.unwrap();
    run_all(&mut session, TABLES).await;
    run_all(&mut session, &["set column_batch_rows = 16"]).await;
    for (sql, work) in [
        ("select id from t where lower(s) = 'name 1'", "filter, projection"),
        ("select distinct upper(s) from t", "distinct"),
        ("select id from t order by s limit 3", "top N"),
        ("select length(s), avg(d) from t group by 1", "aggregate"),
        ("select t.s from t join r on t.h = r.late", "join keys, projection"),
    ] {
        let plan = answer(&mut session, &format!("explain analyze {sql}")).await;
        assert!(plan.contains(&format!("Leaseholders Ran: {work}\n")), "{plan}");
    }
    assert!(!answer(&mut session, "explain analyze select * from t where id = 1").await.contains("columns"));
    for sql in ["select id, s from t order by s, id", "select id, count(s) from t group by 1 order by 1"] {
        let in_memory = answer(&mut session, sql).await;
        run_all(&mut session, &["set operator_memory = '1kB'"]).await;
        assert!(answer(&mut session, &format!("explain analyze {sql}")).await.contains("columns ran out of memory"));
        assert_eq!(answer(&mut session, sql).await, in_memory);
        run_all(&mut session, &["reset operator_memory"]).await;
    }
    node.shutdown().await.unwrap();
}

#[tokio::test]
async fn a_delete_changes_the_same_rows_when_it_fetches_only_some_columns() {
    let node = node().await;
    let mut session = connect(node.gateway(), "postgres").await.unwrap();
    run_all(&mut session, TABLES).await;
    run_all(&mut session, &["create index on t (lower(s)) where h > 900", "set scan_page_rows = 8"]).await;
    let left = "select (select array_agg(id) from t), (select array_agg(id order by id) from t where n = 2), \
                (select array_agg(id order by id) from t where lower(s) = 'name 1' and h > 900), (select sum(late) from r), \
                (select array_agg(id order by id) from p)";
    for sql in [
        "delete from t where d > 0.25 returning id, x, c",
        "delete from t where id > 20 and u::text < 'd' returning *",
        "delete from t where j ->> 'k' = 'v' returning j",
        "delete from t where 10 / (id - 100) > 0",
        "delete from p where k = 3 and id % 3 = 0 returning id",
        "delete from r where word = 'old' returning late",
    ] {
        let mut outcomes = Vec::new();
        for rows in [0, 3] {
            let set = format!("set local column_batch_rows = {rows}");
            run_all(&mut session, &["begin", &set, "update t set d = 9 where id in (45, 60)"]).await;
            outcomes.push([answer(&mut session, sql).await, answer(&mut session, left).await]);
            run_all(&mut session, &["rollback"]).await;
        }
        assert_eq!(outcomes[0], outcomes[1], "{sql}");
    }
    // The one partition that is read has its columns in another order than its parent.
    run_all(&mut session, &["delete from p where k = 3"]).await;
    assert!(answer(&mut session, "select count(*) from p").await.contains("104"));
    node.shutdown().await.unwrap();
}

#[tokio::test]
async fn a_large_delete_of_a_span_gets_only_the_columns_of_its_indexes() {
    let node = node().await;
    let mut session = connect(node.gateway(), "postgres").await.unwrap();
    let table = "create table w (id int primary key, k int, body text); create index on w (k)";
    let rows = "insert into w select i, i % 10, md5(i::text) from generate_series(1, 9000) i";
    run_all(&mut session, &[table, rows]).await;
    let plan = answer(&mut session, "explain analyze delete from w where id between 6 and 8995").await;
    assert!(plan.contains("Leaseholders Ran: projection\n"), "{plan}");
    for (condition, expected) in [("true", "{1,2,3,4,5,8996,8997,8998,8999,9000}"), ("k = 7", "{8997}")] {
        let left = answer(&mut session, &format!("select array_agg(id) from w where {condition}")).await;
        assert!(left.contains(expected), "{left}");
    }
    node.shutdown().await.unwrap();
}
