//! Statements that would hold more rows than the node has memory for end with 53200, and return what they took.

use super::{answer, connect, run_all};
use crate::error::SqlState;
use crate::node::{Node, NodeOptions};
use crate::session::ExecuteMode;

/// `ENDLESS` stands for more rows than any machine holds.
const GREEDY: &[(&str, &str)] = &[
    ("select * from ENDLESS a order by -a", "a sort"),
    ("select count(*) from (select distinct a from ENDLESS a) d", "distinct rows"),
    ("select 1 except select * from ENDLESS", "distinct rows"),
    ("select a, count(*) from ENDLESS a group by a", "an aggregation"),
    ("select count(distinct a) from ENDLESS a", "an aggregation"),
    ("select array_agg(a) from ENDLESS a", "an aggregation"),
    ("select sum(a order by a) from ENDLESS a", "an aggregation"),
    ("select string_agg(repeat('x', 1000), '') from ENDLESS", "an aggregation"),
    ("select from ENDLESS a full join ENDLESS b on a = b", "a hash join"),
    ("select from ENDLESS a join ENDLESS b on a < b", "a join"),
    ("select array(select * from ENDLESS)", "a subquery"),
    ("select 0 not in (select * from ENDLESS)", "a subquery"),
    ("select repeat(a::text, 100000) from ENDLESS a", "computed values"),
    ("with w as (select * from ENDLESS) select count(*) from (table w union all table w) u", "the rows of a statement"),
    ("select count(*) over () from ENDLESS", "a window"),
    ("with recursive r (a) as (select * from ENDLESS union table r) select count(*) from r", "a recursive query"),
    ("insert into t select * from ENDLESS returning repeat(n::text, 1000)", "the rows of a statement"),
    ("insert into tree select a, a + 100000 from ENDLESS a", "the rows of a statement"),
    ("insert into tree select * from ENDLESS on conflict (id) do update set up = 0", "the rows of a statement"),
    ("delete from tree where id = 0", "the rows of a statement"),
    ("declare c cursor with hold for select * from ENDLESS", "the rows of a cursor"),
    ("begin; declare c cursor for select * from ENDLESS; fetch all from c", "the rows of a FETCH"),
];

/// These pass far more rows than fit, or fit only if nothing before them has leaked.
const MODEST: &[&str] = &[
    "select a from generate_series(1, 30000) a order by -a limit 1",
    "select (select count(distinct b) from generate_series(a, 2000) b) from generate_series(1, 20) a",
    "select length(s) from (select s, a from repeat('x', 100000) s, generate_series(1, 100) a order by -a offset 1) d",
    "select a from generate_series(1, 7000) a order by -a",
];

#[tokio::test]
async fn every_holder_of_rows_is_bounded() {
    let node = Node::start(NodeOptions { query_memory: Some(1 << 20), ..NodeOptions::memory() }).await.unwrap();
    let mut session = connect(node.gateway(), "postgres").await.unwrap();
    let endless = |sql: &str| sql.replace("ENDLESS", "generate_series(1, 1000000000000)");
    run_all(&mut session, &["create table t (n bigint)", "set statement_timeout = '1min'"]).await;
    let tree = [
        "create table tree (id bigint primary key, up bigint references tree on delete cascade, x char(1000) default '')",
        "insert into tree select -a, 0 from generate_series(0, 2000) a",
    ];
    run_all(&mut session, &tree).await;
    for (sql, purpose) in GREEDY {
        let told = answer(&mut session, &endless(sql)).await;
        assert!(told.starts_with(&format!("ERROR 53200: out of memory for {purpose}\nDETAIL")), "{sql}: {told}");
        run_all(&mut session, &["rollback"]).await;
    }
    let prepared = session.prepare(&endless("select * from ENDLESS"), &[]).await.unwrap();
    let mut portal = session.execute(&prepared, Vec::new(), ExecuteMode::Autocommit).await.unwrap();
    assert!(session.fetch(&mut portal, usize::MAX).await.unwrap_err().is(SqlState::OUT_OF_MEMORY));
    drop(portal);
    run_all(&mut session, MODEST).await;
    node.shutdown().await.unwrap();
}

#[tokio::test]
async fn an_update_writes_more_than_fits_in_parts() {
    let node = Node::start(NodeOptions { query_memory: Some(1 << 20), ..NodeOptions::memory() }).await.unwrap();
    let mut session = connect(node.gateway(), "postgres").await.unwrap();
    let statements = [
        "create table t (id int primary key, x text)",
        "insert into t select a, '' from generate_series(1, 300) a",
        "update t set x = x || repeat('x', 20000)",
    ];
    run_all(&mut session, &statements).await;
    let changed = answer(&mut session, "select count(*) from t where length(x) = 20000").await;
    assert!(changed.lines().any(|line| line.trim() == "300"), "{changed}");
}
