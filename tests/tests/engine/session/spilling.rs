//! Operators that spill give the same rows in the same order, and leave nothing behind however they end.

use super::{answer, connect, node, run_all};
use crate::support::{simulated_cluster, wait_until};
use quorate::node::{Node, NodeOptions};

const TABLES: &[&str] = &[
    "create table t (id int primary key, k int, x numeric, s text)",
    "insert into t select n, nullif(n * 7 % 41, 0), n % 13 / 4.0, repeat(chr(97 + n % 5), n % 3 * 70) from generate_series(1, 200) n",
    "create table u as select id, k + 9 as k, s from t where id % 3 = 0",
    "set column_batch_rows = 0",
];

/// None has an ORDER BY that would hide a change of the order.
const QUERIES: &[&str] = &[
    "select * from t order by k desc nulls last, x",
    "select * from t order by s, k nulls first limit 90 offset 20",
    "select array_fill(k, array[1], array[id % 3]) a, row(x, s), id::int2, id::float4 / 3, -id::int8, s::char(9), s::bytea, \
     date '2020-01-01' + k, time '1:00', interval '1 hour' * id, to_jsonb(t), to_json(x), md5(s)::uuid, id::oid, k > 3, \
     timestamptz '2020-01-01 0:00+0' + interval '1 day' * k from t order by 1 desc, 2",
    "select t.id, u.id from t join u on t.k = u.k and t.s <> u.s",
    "select t.id, u.id from t full join u on t.k = u.k and t.id < u.id",
    "select t.id, u.id from t left join u on t.s = u.s and t.id + u.id < 50",
    "select id from t where not exists (select from u where u.k = t.k and u.id > t.id)",
    "select t.id, u.id, u.s from t full join u on t.id > u.id * 9 and t.k < 5",
    "select k, s, count(*), sum(x), string_agg(id::text, ',' order by -id) from t group by k, s",
    "select k, x, grouping(k, x), count(distinct s), max(id) filter (where id < 99) from t group by cube (k, x)",
    "select count(distinct id), sum(distinct k), avg(distinct x) from t",
    "select distinct k, s from t",
    "select k from t except select k from u",
    "select k, s from t except all select k, s from u",
    "select k from t intersect select k from u",
    "select k from t intersect all select k from u",
    "select k, s from t union select k, s from u",
    "select id, rank() over w, dense_rank() over w, cume_dist() over w, lag(s, 70) over w, ntile(7) over w, \
     sum(id) over (w range between 3 preceding and 2 following), sum(x) over (w groups between 2 preceding and 1 preceding), \
     max(id) over (w rows 30 preceding) from t window w as (partition by id % 2 order by k)",
    "with w as materialized (select * from t) select * from w union all select * from w",
];

const ENDLESS_SORT: &str = "select a, repeat('x', 999) from generate_series(1, 1e12::int8) a order by -a";

async fn spilled_bytes(node: &Node) -> u64 {
    node.metrics().await.get("quorate_spill_bytes").unwrap() as u64
}

#[tokio::test]
#[ignore = "slow: .ci/run runs it"]
async fn spilling_changes_no_row_and_no_order() {
    let node = node().await;
    let mut session = connect(node.gateway(), "postgres").await.unwrap();
    run_all(&mut session, TABLES).await;
    for sql in QUERIES {
        run_all(&mut session, &["reset operator_memory"]).await;
        let expected = answer(&mut session, sql).await;
        assert!(expected.lines().count() > 2 && !expected.contains("ERROR"), "{sql}: {expected}");
        run_all(&mut session, &["set operator_memory = '1kB'"]).await;
        assert_eq!(answer(&mut session, sql).await, expected, "{sql}");
        let plan = answer(&mut session, &format!("explain analyze {sql}")).await;
        assert!(plan.contains("Disk: "), "{sql}: {plan}");
        assert_eq!(spilled_bytes(&node).await, 0, "{sql}");
    }
    node.shutdown().await.unwrap();
}

#[tokio::test]
async fn a_spill_that_is_cut_short_leaves_no_file() {
    let place = tempfile::tempdir().unwrap();
    let options = NodeOptions { query_memory: Some(4 << 20), ..NodeOptions::directory(place.path()) };
    let node = Node::start(options).await.unwrap();
    let mut session = connect(node.gateway(), "postgres").await.unwrap();

    // The files of a sort that is under way have no names, so a process that is killed cannot leave them.
    let cursor = format!("declare c cursor for {}", ENDLESS_SORT.replace("1e12::int8", "6000"));
    run_all(&mut session, &["begin", &cursor, "fetch c"]).await;
    assert!(spilled_bytes(&node).await > 4 << 20, "more is sorted than the node's memory holds");
    assert_eq!(std::fs::read_dir(place.path().join("scratch")).unwrap().count(), 0);
    session.end().await;
    drop(session);
    assert_eq!(spilled_bytes(&node).await, 0);

    let mut session = connect(node.gateway(), "postgres").await.unwrap();
    let mut ends_with = async |setting: &str, error: &str| {
        run_all(&mut session, &["reset all", setting]).await;
        let told = answer(&mut session, ENDLESS_SORT).await;
        assert!(told.starts_with(error), "{told}");
        // The thread that writes a run may outlive a cancelled statement by that one run.
        wait_until("no spilled bytes", async || spilled_bytes(&node).await == 0).await;
    };
    ends_with("set statement_timeout = 200", "ERROR 57014").await;
    ends_with("set temp_file_limit = '2MB'", "ERROR 53400: temporary file size exceeds temp_file_limit (2048kB)").await;
    node.limit_query_disk(2 << 20);
    ends_with("reset all", "ERROR 53400: out of disk").await;
    run_all(&mut session, &["create table t as select 1"]).await;
    node.shutdown().await.unwrap();
}

/// A simulated node finds its disk full for some of its spilled blocks.
#[tokio::test(start_paused = true)]
async fn a_full_disk_ends_the_spill_and_not_the_node() {
    let (world, node) = simulated_cluster(1).await;
    let mut session = connect(node.gateway(), "postgres").await.unwrap();
    run_all(&mut session, &["set operator_memory = '1kB'"]).await;
    let told = answer(&mut session, ENDLESS_SORT).await;
    assert!(told.starts_with("ERROR 53100"), "{told}");
    wait_until("no spilled bytes", async || spilled_bytes(&node).await == 0).await;
    run_all(&mut session, &["create table t as select 1"]).await;
    world.end().await;
}

#[tokio::test]
async fn explain_analyze_counts_for_each_operator() {
    let node = node().await;
    let mut session = connect(node.gateway(), "postgres").await.unwrap();
    run_all(&mut session, TABLES).await;
    let sql =
        "select id, (select count(*) from t b where b.id < a.id and random() >= 0) from t a where id <= 4 order by s";
    let text = answer(&mut session, &format!("explain (analyze, costs off, timing off, summary off) {sql}")).await;
    for part in [
        "Sort (actual rows=4 loops=1)\n",
        "Memory: ",
        "Aggregate (actual rows=1 loops=4)\n",
        "Requests: 4  Entries Read: 6",
    ] {
        assert!(text.contains(part), "{part}: {text}");
    }
    assert!(!text.contains("ime"), "{text}");
    let text = answer(&mut session, "explain analyze select * from t limit 0").await;
    assert!(text.contains("(never executed)") && text.contains("Execution Time"), "{text}");
    let json = answer(&mut session, "explain (analyze, format json) delete from t where id < 3").await;
    let json = &json[json.find('[').unwrap()..=json.rfind(']').unwrap()];
    let fields =
        "j #>> '{0,Plan,Actual Rows}', j #>> '{0,Plan,Plans,0,Requests}', j #> '{0,Plan,Actual Total Time}' > '0'";
    let found = answer(&mut session, &format!("select {fields} from (select $${json}$$::jsonb j) p")).await;
    assert!(found.contains("\n2 | 1 | t\n"), "{found}: {json}");
    node.shutdown().await.unwrap();
}

#[tokio::test]
async fn a_lookup_join_that_meets_many_rows_hashes_its_table() {
    let node = node().await;
    let mut session = connect(node.gateway(), "postgres").await.unwrap();
    let tables =
        ["create table t (id int primary key, x int)", "insert into t select n, n % 4 from generate_series(1, 3000) n"];
    run_all(&mut session, &[tables[0], tables[1], "analyze t"]).await;
    // The planner cannot know how many rows the recursion has.
    let sql = "with recursive r (n, depth) as (select generate_series(1, 60), 1 union all select n + 60, depth + 1 from r where depth < 60) \
               select count(*), sum(x) from (select n from r where n + 0 > 0 and n + 1 > 0 order by n limit 5000) r left join t on id = n and x > 0";
    let plan = answer(&mut session, &format!("explain analyze {sql}")).await;
    assert!(plan.contains("Table Hashed: after "), "{plan}");
    assert!(answer(&mut session, sql).await.contains("\n3600 | 4500\n"));
    // A transaction that may write would have to validate the whole table.
    run_all(&mut session, &["begin"]).await;
    let plan = answer(&mut session, &format!("explain analyze {sql}")).await;
    assert!(plan.contains("Lookup Left Join") && !plan.contains("Table Hashed"), "{plan}");
    session.end().await;
    node.shutdown().await.unwrap();
}

#[tokio::test]
#[ignore = "slow: .ci/run runs it"]
async fn a_dependent_join_makes_do_with_less_memory_and_survives_its_pass() {
    let node = node().await;
    let mut session = connect(node.gateway(), "postgres").await.unwrap();
    let rows = "insert into t select n, n % 3000 from generate_series(1, 4000) n";
    run_all(&mut session, &["create table t (id int primary key, x int)", rows, "analyze t"]).await;
    let last =
        "select sum(s.id::int8 * t.id) from t, lateral (select id from t u where u.x = t.x order by id desc limit 1) s";
    // The dependent join cannot apply the guard in advance, because it calls a function of the session.
    let guarded = "select count(case when current_user <> '' and x <> 0 then \
                   (select max(u.id / t.x) from t u where u.x = t.x) end) from t";
    for (memory, sql, result, shown, absent) in [
        ("0", last, "22842834000", "Passes: 1\n", "Single Runs"),
        ("1800kB", last, "22842834000", "Passes: ", "Passes: 1\n"),
        ("100kB", last, "22842834000", "Pass Given Up: 53200", "Pass Given Up: 22"),
        ("0", guarded, "3999", "Pass Given Up: 22012", "Pass Given Up: 53"),
    ] {
        run_all(&mut session, &[&format!("set operator_memory = '{memory}'")]).await;
        let plan = answer(&mut session, &format!("explain analyze {sql}")).await;
        assert!(plan.contains(shown) && !plan.contains(absent), "{memory}: {plan}");
        let answered = answer(&mut session, sql).await;
        assert!(answered.contains(&format!("\n{result}\n")), "{memory}: {answered}");
    }
    session.end().await;
    node.shutdown().await.unwrap();
}
