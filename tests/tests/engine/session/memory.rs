//! Statements that would hold more rows than the node has memory for end with 53200, and return what they took.

use super::{answer, connect, run_all};
use quorate::error::SqlState;
use quorate::node::{Node, NodeOptions};
use quorate::session::ExecuteMode;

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
    ("declare c cursor with hold for select * from ENDLESS", "the rows of a cursor"),
    ("begin; declare c cursor for select * from ENDLESS; fetch all from c", "the rows of a FETCH"),
];

/// These pass far more rows than fit, or fit only if nothing before them has leaked.
const MODEST: &[&str] = &[
    "delete from tree where id = 0",
    "select a from generate_series(1, 30000) a order by -a limit 1",
    "select (select count(distinct b) from generate_series(a, 2000) b) from generate_series(1, 20) a",
    "select length(s) from (select s, a from repeat('x', 100000) s, generate_series(1, 100) a order by -a offset 1) d",
    "select a from generate_series(1, 7000) a order by -a",
];

#[tokio::test]
#[ignore = "slow: .ci/run runs it"]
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

/// Routines and sessions that keep ever more. `BIG` is a new text of 100 kB.
const KEEPERS: &[&str] = &[
    "select by_variable(0)",
    "select by_argument('', 0)",
    "select by_operand(0)",
    "select by_row(0)",
    "select by_batch(0)",
    "select by_values(0)",
    "select by_loop(0)",
    "select by_using(0)",
    "select by_handler(0)",
    "do $$ declare a text[]; n int := 0; begin loop n := n + 1; a[n] := BIG; end loop; end $$",
    "do $$ declare a int[]; begin loop a := a || array_fill(1, '{1000}'); end loop; end $$",
    "do $$ declare c refcursor; n int := 0; begin loop n := n + 1; c := BIG; open c for select; end loop; end $$",
    "do $$ declare n int := 0; begin loop raise notice '%', left(BIG, 20000); end loop; end $$",
    "select count(set_config('my.v' || n, left(BIG, 20000), false)) from generate_series(1, 1000) n",
    "select by_setting(0)",
];

const RECURSIONS: &str = "
    create function by_variable(n int) returns int language plpgsql as $$ declare s text := BIG; begin return by_variable(n + 1); end $$;
    create function by_argument(s text, n int) returns int language sql as $$ select by_argument(BIG, n + 1) $$;
    create function big(n int) returns text language plpgsql as $$ begin return BIG; end $$;
    create function by_operand(n int) returns text language plpgsql as $$ begin return big(n) || by_operand(n + 1); end $$;
    create function by_row(n int) returns text language sql as $$ select by_row(n + 1) || s from (select BIG offset 0) t (s) $$;
    create function by_batch(n int) returns int language sql as $$ select max(case when g = 1 then by_batch(n + 1) else length(s) end)
        from (select g, case when g > 1 then BIG end from generate_series(1, 3) g offset 0) t (g, s) $$;
    create function by_values(n int) returns text language sql as $$ select max(v) from (values (BIG), (by_values(n + 1))) t (v) $$;
    create function by_loop(n int) returns void language plpgsql as $$ declare s text;
        begin foreach s in array array['', BIG] loop perform by_loop(n + 1); end loop; end $$;
    create function by_using(n int) returns void language plpgsql as $$ begin execute 'select by_using($1)' using n + 1, BIG; end $$;
    create function by_handler(n int) returns void language plpgsql as $$
        begin raise using detail = left(BIG, 20000); exception when raise_exception then perform by_handler(n + 1); end $$;
    create function by_setting(n int) returns void language plpgsql set my.word = '' as $$
        begin perform set_config('my.word', left(BIG, 20000), true); perform by_setting(n + 1); end $$;
    create function shares(s text, n int) returns int language plpgsql as $$ declare own text := s;
        begin return case when n = 100 then length(own) else shares(own, n + 1) end; end $$";

#[tokio::test]
#[ignore = "slow: .ci/run runs it"]
async fn routines_and_settings_are_bounded() {
    let node = Node::start(NodeOptions { query_memory: Some(2 << 20), ..NodeOptions::memory() }).await.unwrap();
    let mut session = connect(node.gateway(), "postgres").await.unwrap();
    let big = |sql: &str| sql.replace("BIG", "(repeat('x', 100000) || n)");
    run_all(&mut session, &[&big(RECURSIONS)]).await;
    for sql in KEEPERS {
        let told = answer(&mut session, &big(sql)).await;
        assert!(told.contains("ERROR 53200: out of memory for "), "{sql}: {}", &told[..told.len().min(500)]);
        // Nothing stays charged, and a value that many variables share counts once.
        let shared = answer(&mut session, "select shares(repeat('x', 1000000), 0)").await;
        assert!(shared.contains("1000000"), "after {sql}: {shared}");
    }
    let grows = "do $$ declare a text[] := array_fill(''::text, '{20}'); n int := 20; begin
        begin loop a := a || BIG; n := n + 1; end loop; exception when out_of_memory then a[n] := ''; end;
        assert cardinality(a) = n and n > 30; end $$";
    run_all(&mut session, &[&big(grows), "begin"]).await;
    let mut told = String::new();
    for number in 0..100 {
        told =
            answer(&mut session, &format!("savepoint s; set local my.word = '{}{number}'", "x".repeat(40_000))).await;
        if told.contains("ERROR") {
            break;
        }
    }
    assert!(told.contains("ERROR 53200: out of memory for "), "{told}");
    node.shutdown().await.unwrap();
}
