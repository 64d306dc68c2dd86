//! Scans that the leaseholders filter and aggregate answer as plain scans do.

use super::{answer, connect, node, run_all};

const TABLE: &[&str] = &[
    "create table t (id int primary key, n int, b bigint, d numeric(9, 2), f float8, s text, c char(3), day date)",
    "create index on t (n desc, b)",
    "alter table t split at values (300), (600), (900), (1200), (2000), (2100)",
    "insert into t select i, nullif(i % 17, 3), 9223372036854775807 - i, nullif(i % 7, 0) / 4.0, i / 3.0, \
     nullif('name ' || i % 13, 'name 5'), i % 11, date '2020-01-01' + i % 40 from generate_series(1, 2400) i",
];

/// Queries, each with the work that EXPLAIN shows as pushed down to the leaseholders.
const QUERIES: &[(&str, &str)] = &[
    ("select count(*) from t", "aggregate"),
    ("select n % 10, sum(n), count(d) from t group by 1", "aggregate"),
    ("select count(n), sum(b), avg(b), sum(d), avg(d), min(s), max(c), min(day), max(f) from t", "aggregate"),
    ("select c, s, count(*) filter (where d > 1), sum(-d * n) from t group by c, s", "aggregate"),
    ("select case when n < 5 then s when n > 9 then 'x' end, min(coalesce(d, n, 0)) from t group by 1", "aggregate"),
    ("select count(*), sum(n), min(s) from t where f < 0", "filter, aggregate"),
    ("select n, count(*) from t where f < 0 group by n", "filter, aggregate"),
    ("select count(*) from t where s not like '%1_' and (d is null or n + 1 between 2 and 8)", "filter, aggregate"),
    ("select d not in (0.25, n), s ilike 'NAME 1%', d >= 1, d <= 1, d <> 1 from t group by 1, 2, 3, 4, 5", "aggregate"),
    ("select count(*) from t where day > (select date '2020-01-09') and c = '7'", "filter, aggregate"),
    ("select sum(1 / (id - 2050)) from t", "aggregate"),
    ("select sum(b + id * 2) from t", "aggregate"),
    ("select sum((id / 2050) * d * 1e30 * 1e30 * 2) from t", "aggregate"),
    ("select sum(d) from t where id between 7 and 2200", "aggregate (if the scan is long)"),
    ("select n, sum(b), max(id) from t where n > 1 group by n order by n", "aggregate (if the scan is long)"),
    ("select id, s from t where id % 100 = 1", "filter (if the scan is long)"),
    ("select id from t where f > 690 limit 50", "filter (if the scan is long)"),
    ("select sum(f), count(distinct s) from t where d > 1", "filter (if the scan is long)"),
    ("select count(*) from t where random() < 2 + f", ""),
    ("select id from t where f > 799 for update", ""),
];

#[tokio::test]
async fn rows_and_errors_are_those_of_a_plain_scan() {
    let node = node().await;
    let mut session = connect(node.gateway(), "postgres").await.unwrap();
    run_all(&mut session, TABLE).await;
    for (sql, expected) in QUERIES {
        let plan = answer(&mut session, &format!("explain {sql}")).await;
        let pushed = plan.lines().find_map(|line| line.trim().strip_prefix("At Leaseholders: "));
        assert_eq!(pushed.unwrap_or_default(), *expected, "{sql}\n{plan}");
        let plain = sql.replace("from t", "from (select * from t limit 10000) t").replace(" for update", "");
        assert!(!answer(&mut session, &format!("explain {plain}")).await.contains("At Leaseholders"), "{plain}");
        let plain = answer(&mut session, &plain).await;
        assert_eq!(answer(&mut session, sql).await, plain, "{sql}");
    }
    node.shutdown().await.unwrap();
}

#[tokio::test]
async fn own_writes_change_neither_the_order_of_rows_and_groups_nor_errors() {
    let node = node().await;
    let mut session = connect(node.gateway(), "postgres").await.unwrap();
    run_all(&mut session, TABLE).await;
    // They lie at both ends of the table and of a range. The deleted row 2050 would raise errors.
    let writes = [
        "begin",
        "insert into t (id, n, f, s) values (0, 40, 1e9, 'first'), (2401, 41, 0.1, 'last')",
        "update t set n = 30 + id % 3, f = -f, s = 'name 1x' where id in (299, 300, 701, 1500, 1501, 1990)",
        "delete from t where id in (600, 1701, 2050)",
        "set scan_page_rows = 20",
        "savepoint written",
    ];
    run_all(&mut session, &writes).await;
    for (sql, _) in QUERIES.iter().filter(|(_, pushed)| !pushed.is_empty()) {
        let plain = sql.replace("from t", "from (select * from t limit 10000) t");
        let mut answers = Vec::new();
        for (sql, batch_rows) in [(plain.as_str(), 0), (sql, 0), (sql, 100)] {
            run_all(&mut session, &["rollback to written", &format!("set column_batch_rows = {batch_rows}")]).await;
            answers.push(answer(&mut session, sql).await);
        }
        assert_eq!([&answers[1], &answers[2]], [&answers[0]; 2], "{sql}");
    }
    drop(session);
    node.shutdown().await.unwrap();
}

#[tokio::test]
async fn own_writes_are_seen_and_the_columns_read_must_stay() {
    let node = node().await;
    let mut one = connect(node.gateway(), "postgres").await.unwrap();
    let mut other = connect(node.gateway(), "postgres").await.unwrap();
    let tables = ["create table t (id int primary key, n int, m int)", "create table log (n int)"];
    run_all(&mut one, &tables).await;
    run_all(&mut one, &["insert into t values (1, 1, 1), (2, 2, 2)", "begin", "delete from t where id = 2"]).await;
    assert_eq!(answer(&mut one, "select sum(n) from t; rollback").await, "sum\n1\nSELECT 1\nROLLBACK\n");
    for (change, outcome) in [
        ("update t set m = 0", "COMMIT"),
        ("update t set n = 0", "ERROR 40001"),
        ("insert into t values (3, 3, 3)", "ERROR 40001"),
    ] {
        run_all(&mut one, &["begin", "insert into log select sum(n) from t"]).await;
        run_all(&mut other, &[change]).await;
        let told = answer(&mut one, "commit").await;
        assert!(told.starts_with(outcome), "{change}: {told}");
    }
    node.shutdown().await.unwrap();
}

#[tokio::test]
async fn pages_of_rows_that_are_too_new_do_not_end_a_scan() {
    let node = node().await;
    let mut one = connect(node.gateway(), "postgres").await.unwrap();
    let mut other = connect(node.gateway(), "postgres").await.unwrap();
    run_all(&mut one, &["create table t (id int primary key)", "insert into t values (5001)", "begin", "table t"])
        .await;
    run_all(&mut other, &["insert into t select 2 * i from generate_series(1, 5000) i"]).await;
    assert_eq!(answer(&mut one, "select sum(id) from t; commit").await, "sum\n5001\nSELECT 1\nCOMMIT\n");
    node.shutdown().await.unwrap();
}

#[tokio::test]
async fn a_delete_decodes_the_columns_of_its_filter_and_of_all_indexes() {
    let node = node().await;
    let mut session = connect(node.gateway(), "postgres").await.unwrap();
    run_all(&mut session, TABLE).await;
    assert_eq!(answer(&mut session, "delete from t where f > 100").await, "DELETE 2100\n");
    let by_index = answer(&mut session, "select count(*) from t where n = 5").await;
    assert_eq!(by_index, "count\n18\nSELECT 1\n");
    node.shutdown().await.unwrap();
}
